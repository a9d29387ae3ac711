#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""godwit web: only the browser that has opened the address gets anything, and by it a process moves.

Promise: it also holds for requests that no browser sends. Must not: need a browser.
"""
import http.client
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time

GODWIT = os.path.join(os.environ.get('GODWIT_BUILD', os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../../build')), 'src/godwit')
WAIT = 30


def run(*words):
    return subprocess.run([GODWIT, *words], capture_output=True, text=True, timeout=60, check=False)


class Page:
    """A browser as far as the checks of the server go."""

    def __init__(self, address):
        self.host, self.key = re.fullmatch(r'http://(127\.0\.0\.1:\d+)(/\?key=[0-9a-f]{32})\n', address).groups()
        self.origin, self.folder, self.cookie = f'http://{self.host}', '', ''

    def ask(self, method, path, body=None, **changed):
        """Status, head and text; a field of the head that is None is left out."""
        head = {'Host': self.host, 'Cookie': self.cookie, 'Origin': self.origin if method == 'POST' else None, 'Content-Type': 'application/json'}
        head.update({name.replace('_', '-'): value for name, value in changed.items()})
        c = http.client.HTTPConnection(self.host, timeout=WAIT)
        c.putrequest(method, path, skip_host=True)
        for name, value in head.items():
            if value is not None:
                c.putheader(name, value)
        if body is not None:
            c.putheader('Content-Length', str(len(body)))
        c.endheaders(body)
        r = c.getresponse()
        text = r.read().decode()
        c.close()
        return r.status, r.headers, text

    def enter(self):
        status, head, _ = self.ask('GET', self.key)
        assert status == 200, status
        self.cookie, folder, *rest = head['Set-Cookie'].split('; ')
        assert rest == ['HttpOnly', 'SameSite=Strict'], rest
        self.folder = folder.removeprefix('Path=')

    def call(self, method, **parameters):
        status, _, text = self.ask('POST', self.folder + method, json.dumps(parameters).encode())
        return status, json.loads(text)


def checks(page):
    assert page.ask('GET', '/')[0] == 403
    assert page.ask('GET', '/?key=' + '0' * 32)[0] == 403
    assert page.ask('GET', page.key, Host='example.org')[0] == 421, 'a foreign name that leads here'
    page.enter()
    assert page.ask('GET', page.key)[0] == 403, 'the address serves twice'
    status, head, text = page.ask('GET', page.folder)
    assert status == 200 and '<title>Godwit</title>' in text and "default-src 'none'" in head['Content-Security-Policy']
    f, ask = page.folder, b'{}'
    for status, what in ((403, ('GET', f, None, {'Cookie': None})), (403, ('GET', f, None, {'Cookie': 'godwit=' + '0' * 32})),
                         (421, ('GET', f, None, {'Host': 'localhost'})), (421, ('GET', f, None, {'Host': None})),
                         (403, ('POST', f + 'Cluster', ask, {'Origin': None})), (403, ('POST', f + 'Cluster', ask, {'Origin': 'http://example.org'})),
                         (403, ('POST', f + 'Cluster', ask, {'Origin': 'null'})), (403, ('POST', f + 'Cluster', ask, {'Cookie': None})),
                         (405, ('PUT', f, ask, {})), (404, ('POST', f + 'Leave', ask, {})), (404, ('GET', f + 'Cluster', None, {})),
                         (415, ('POST', f + 'Cluster', ask, {'Content_Type': 'text/plain'})), (411, ('POST', f + 'Cluster', None, {})),
                         (413, ('POST', f + 'Cluster', b' ' * 5000, {})), (431, ('GET', f, None, {'X': 'x' * 9000})),
                         (400, ('POST', f + 'Cluster', b'[]', {}))):
        got = page.ask(*what[:3], **what[3])
        assert got[0] == status and json.loads(got[2])['sentence'], f'{what}: {got[0]} instead of {status}'
    with socket.create_connection(page.host.split(':'), WAIT) as s:
        s.sendall(b'\0\xff\r\n\r\n')
        assert s.recv(100).startswith(b'HTTP/1.1 400 ')


def seen_on(page, node):
    """The program, as soon as the page shows it there; a view is up to a second old."""
    end = time.monotonic() + WAIT
    while True:
        status, view = page.call('Cluster')
        assert status == 200 and len(view['answers']) == 3, view
        for p in view['processes']:
            if p['comm'] == 'sleep' and p['node'] == node:
                return p
        assert time.monotonic() < end, f'the program is not seen on {node}: {view["processes"]}'


def moves(page):
    p = seen_on(page, 'n1')
    status, done = page.call('Migrate', pid=p['pid'], start=p['start'], to='n2')
    assert status == 200 and done['where'] == 'n2', done
    seen_on(page, 'n2')
    end = time.monotonic() + WAIT
    while len(page.call('Day')[1]['nodes']) < 2:  # a daemon takes its first figures after a second
        assert time.monotonic() < end, 'the last day does not show both nodes'
    status, day = page.call('Day')
    assert status == 200 and {n['name'] for n in day['nodes']} == {'n1', 'n2'} and all(len(n['programs']) == 96 for n in day['nodes']), day
    for find, n in (('SLEEP 1000', 2), ('n2', 1), (str(p['pid']), 2), ('begun', 1), ('time_us', 0)):
        status, past = page.call('History', find=find)
        assert status == 200 and len(past['events']) == n, f'{find}: {past}'
    status, _, text = page.ask('POST', page.folder + 'Trace', json.dumps({'pid': p['pid'], 'start': p['start'] + 1}).encode())
    assert status == 200 and 'is another one now' in json.loads(text.splitlines()[-1])['over'], text
    status, refused = page.call('Signal', pid=p['pid'], start=p['start'], signal='TERM')
    assert status == 409 and '--at' in refused['sentence'], refused
    status, refused = page.call('Migrate', pid=p['pid'], start=p['start'], to='nowhere')
    assert status == 409 and 'nowhere' in refused['sentence'], refused


def main():
    os.environ['GODWIT_SANDBOX'] = f'web{os.getpid() % 1000000}'
    up = run('sandbox', 'up', '2')
    assert up.returncode == 0, up.stderr
    work = subprocess.Popen([GODWIT, 'sandbox', 'on', 'n1', GODWIT, 'run', 'sleep', '1000'])
    web = subprocess.Popen([GODWIT, '--at', 'n1', 'web'], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    try:
        page = Page(web.stdout.readline())
        checks(page)
        moves(page)
        run('sandbox', 'down')
        assert page.call('Cluster')[0] in (409, 503), 'no daemon'
        web.send_signal(signal.SIGINT)
        assert web.wait(WAIT) == -signal.SIGINT
    finally:
        web.kill()
        web.wait()
        run('sandbox', 'down')
        work.wait(WAIT)
    print('web.py: passed')


if __name__ == '__main__':
    if os.getuid() != 0:
        print('web.py: needs root; skipped')
        sys.exit(77)
    main()
