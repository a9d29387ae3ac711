#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
# check: timeout 300
"""godwit web in a real browser: a process moves by a click, by dragging and by a key; a page from elsewhere cannot do that.

Promise: the browser reaches nothing but this machine. Must not: judge how the page looks.
"""
import http.server
import json
import os
import re
import subprocess
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../lib'))
import browser
from promises import wait_until

GODWIT = os.path.join(os.environ.get('GODWIT_BUILD', os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../build')), 'src/godwit')
# Whatever a page can send without being asked first; and what a browser asks about first.
ELSEWHERE = b'''<!doctype html><title>elsewhere</title><script>
const order = location.hash.slice(1).split('!').map(decodeURIComponent);
const send = more => fetch(order[0] + 'Migrate', {method: 'POST', credentials: 'include', body: order[1], ...more}).then(r => r.type, () => 'refused');
const result = Promise.all([send({mode: 'no-cors'}), send({headers: {'Content-Type': 'application/json'}}),
	fetch(order[0], {credentials: 'include'}).then(r => r.type, () => 'refused')]);
</script><iframe name="frame"></iframe><form method="post" enctype="text/plain" target="frame"><input></form>'''


class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.send_header('Content-Type', 'text/html')
        self.end_headers()
        self.wfile.write(ELSEWHERE)

    def log_message(self, *_):
        pass


def run(*words):
    p = subprocess.run([GODWIT, *words], capture_output=True, text=True, timeout=60)
    assert p.returncode == 0, p
    return p.stdout


def where(pid):
    return run('sandbox', 'on', 'n1', GODWIT, 'where', str(pid)).strip()


def moves(b, pid, chip):
    node = '.node[data-key="{}"] .track'.format
    b.click(chip)
    b.wait('the page knows what a move would cost', 'document.querySelector("#targets small").textContent.includes("stands still")')
    b.click('#targets li[data-key="n2"] button')
    b.wait('the page says that it is done', 'document.querySelector("#said").textContent.includes("is on n2 now")')
    assert where(pid) == 'n2'
    b.wait('an outline stays behind', 'document.querySelector(\'.node[data-key="n1"] .left\')?.textContent === "sh\\n→ n2"')
    print('ok   a click moves it')
    b.click('#said button')
    wait_until('"Move it back" does so', lambda: where(pid) == 'n1', 30)
    b.wait('it is drawn there', f'!!document.querySelector(\'.node[data-key="n1"] {chip}\')')
    b.drag(chip, node('n2'))
    wait_until('it goes where it was dragged', lambda: where(pid) == 'n2', 30)
    print('ok   so does dragging')
    b.wait('it is drawn there', f'!!document.querySelector(\'.node[data-key="n2"] {chip}\')')
    b.wait('the page says that it is done', 'document.querySelector("#said").textContent.includes("is on n2 now")')
    b.key('h')
    wait_until('h brings it home', lambda: where(pid) == 'n1', 30)
    assert b.wait('the last hour has a row for it', 'document.querySelectorAll("#hour ul li").length > 2')
    assert b.wait('and each node a last day', 'document.querySelectorAll("#days li").length == 2')
    print('ok   and a key')


def traces(b, pid, chip):
    """A program that is away: what it asks of its home, and where it was when that is looked for."""
    b.wait('it is drawn at home', f'!!document.querySelector(\'.node[data-key="n1"] {chip}\')')
    b.key('t')
    b.wait('there is nothing to trace at home', 'document.querySelector("#trace-sum").textContent.includes("is at home")')
    b.key('t')
    run('sandbox', 'on', 'n1', GODWIT, 'migrate', str(pid), 'n2')
    b.wait('it is drawn there', f'!!document.querySelector(\'.node[data-key="n2"] {chip}\')')
    b.key('t')
    b.wait('its calls are counted', '[...document.querySelectorAll("#trace-calls tr")].some(e => e.textContent.startsWith("openat"))')
    b.key('t')
    assert b.wait('the trace has ended', 'document.querySelector("#trace").hidden')
    print('ok   its calls are traced')
    look = 'document.querySelector("#span").value = 24, document.querySelector("#filter").value = {}, document.querySelector("#filter").dispatchEvent(new Event("input")), 1'
    b.eval(look.format('"N2"'))
    b.wait('the history is searched', 'past && past.events.length > 1 && past.events.every(e => [e.node, e.from].includes("n2"))')
    assert b.wait('what is found has a row', 'document.querySelectorAll("#hour > li").length == 1')
    b.eval(look.format('"<b>none"'))
    b.wait('nothing else is found', '!document.querySelector("#no-hour").hidden && !document.querySelector("#hour > li")')
    print('ok   the last day is searched')


def refused(b, chip):
    """The reason and what to do about it stand where the process was dropped."""
    run('sandbox', 'on', 'n2', GODWIT, 'node', 'block')
    b.wait('it is drawn at home', f'!!document.querySelector(\'.node[data-key="n1"] {chip}\')')
    b.drag(chip, '.node[data-key="n2"] .track')
    b.wait('it is refused, with advice', 'document.querySelector("#said").textContent.includes("godwit node unblock on it")')
    assert 0 < b.eval('document.querySelector("#said").getBoundingClientRect().y') - b.place('.node[data-key="n2"] .track')[1] < 50
    run('sandbox', 'on', 'n2', GODWIT, 'node', 'unblock')
    print('ok   a refusal is told at its place')


def crowd(b):
    """More than a track and a page have room for, with a name that would be markup."""
    many = subprocess.Popen([GODWIT, 'sandbox', 'on', 'n1', GODWIT, 'run', '--pin', 'bash', '-c',
                             'for i in {1..60}; do (exec -a "$0" cat <&3) & done 3<&0; wait', '<img src=x><b>\u202e\x9b'], stdin=subprocess.PIPE)
    b.eval('document.querySelector("#span").value = 1, document.querySelector("#filter").value = ""')
    b.wait('the track counts them', '/^⌂ 5\\d$/.test(document.querySelector(".more")?.textContent) && view.processes.length == 62')
    b.click('#hour-all')
    b.click('#page-on')
    b.wait('the list has a second page', 'document.querySelector("#page").textContent.startsWith("51 to ")')
    assert b.eval('document.querySelector("#hour").textContent.includes("src=x><b>??") && !document.querySelector("img")')
    many.communicate(timeout=60)
    print('ok   many are counted and paged, and their names are text')


def elsewhere(b, pid, start, folder):
    server = http.server.ThreadingHTTPServer(('127.0.0.1', 0), Page)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    order = json.dumps({'pid': pid, 'start': start, 'to': 'n2'})
    for name in '127.0.0.1', 'localhost':
        b.open('about:blank')
        b.open(f'http://{name}:{server.server_port}/#{folder}!{order}')
        b.wait('the other page', 'document.title == "elsewhere"')
        got = b.eval('result')
        assert got == ['refused'] * 3, got
        b.eval('''document.forms[0].action = order[0] + 'Migrate', document.forms[0][0].name = order[1].slice(0, -1) + ', "x": "',
            document.forms[0][0].value = '"}', document.forms[0].submit()''')
        b.wait('the form is answered', '(() => { try { return !frame.document || frame.location.href != "about:blank"; } catch { return true; } })()')
    server.shutdown()
    assert where(pid) == 'n1'
    print('ok   a page from elsewhere moves nothing')


def lost(b, pid, folder):
    """Its host dies: the page says so on top."""
    run('sandbox', 'on', 'n1', GODWIT, 'migrate', str(pid), 'n2')
    b.open(folder)
    b.wait('the page is there', 'typeof view != "undefined" && !!view')
    run('sandbox', 'kill', 'n2', 'all')
    print('    ', b.wait('the loss is told', '(t => t.includes("was lost on n2") && t)(document.querySelector("#alarm").innerText)'))
    assert b.wait('a screen reader hears it', 'document.querySelector("#alert").textContent.includes("was lost.") && document.querySelector("#news").textContent')
    print('ok   a loss is told on top')


def main():
    if os.geteuid() != 0 or not browser.find():
        print('needs root and chromium; skipped')
        return 77
    os.environ['GODWIT_SANDBOX'] = f'page{os.getpid() % 1000000}'
    run('sandbox', 'up', '2')
    work = subprocess.Popen([GODWIT, 'sandbox', 'on', 'n1', GODWIT, 'run', '--pin', 'sh', '-c', 'while :; do : </dev/null; done'])
    web = subprocess.Popen([GODWIT, '--at', 'n1', 'web'], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    b = browser.Browser()
    try:
        b.open(re.fullmatch(r'(http://127\.0\.0\.1:\d+/\?key=[0-9a-f]{32})\n', web.stdout.readline())[1])
        pid, start = b.wait('the process is shown', '(view => { const p = view && view.processes.find(p => p.comm == "sh"); return p && [p.pid, p.start]; })'
                            '(typeof view == "undefined" ? null : view)')
        folder = b.eval('location.href')
        moves(b, pid, f'.process[data-process="n1/{pid}/{start}"]')
        traces(b, pid, f'.process[data-process="n1/{pid}/{start}"]')
        run('sandbox', 'on', 'n1', GODWIT, 'migrate', str(pid), 'home')
        refused(b, f'.process[data-process="n1/{pid}/{start}"]')
        crowd(b)
        elsewhere(b, pid, start, folder)
        lost(b, pid, folder)
    finally:
        b.close()
        web.kill()
        web.wait()
        run('sandbox', 'down')
        work.wait()
    return 0


if __name__ == '__main__':
    sys.exit(main())
