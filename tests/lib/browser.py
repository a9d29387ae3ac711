# SPDX-License-Identifier: GPL-2.0-or-later
"""Chromium without a screen, driven by its own protocol over a pipe: no package but the browser is needed.

Promise: a profile of its own, which goes with it; every wait ends. Must not: reach anything but loopback.
"""
import base64
import json
import os
import shutil
import subprocess
import tempfile

from promises import wait_until

WAIT = 30


def find():
    """The browser's path, or None."""
    return shutil.which('chromium') or shutil.which('chromium-browser') or shutil.which('google-chrome')


class Browser:
    def __init__(self, width=1400, height=1000):
        self.profile = tempfile.mkdtemp(prefix='browser')
        theirs_in, self.out = os.pipe()
        self.into, theirs_out = os.pipe()

        def streams():  # the protocol's are 3 and 4
            a, b = os.dup(theirs_in), os.dup(theirs_out)
            os.dup2(a, 3)
            os.dup2(b, 4)
        self.process = subprocess.Popen(
            [find(), '--headless=new', '--remote-debugging-pipe', '--no-sandbox', '--disable-gpu', '--hide-scrollbars', '--disable-dev-shm-usage', '--no-first-run',
             '--disable-background-networking', '--disable-component-update', '--disable-sync', '--proxy-server=127.0.0.1:9',
             '--proxy-bypass-list=127.0.0.1;localhost', f'--user-data-dir={self.profile}', f'--window-size={width},{height}', 'about:blank'],
            preexec_fn=streams, close_fds=False, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env=dict(os.environ, TMPDIR=self.profile))  # a browser that is killed leaves its socket there
        os.close(theirs_in)
        os.close(theirs_out)
        self.number, self.rest, self.session = 0, b'', None
        target = self.call('Target.createTarget', url='about:blank')['targetId']
        self.session = self.call('Target.attachToTarget', targetId=target, flatten=True)['sessionId']
        self.call('Page.enable')
        self.size(width, height)

    def call(self, method, /, **params):
        self.number += 1
        ask = {'id': self.number, 'method': method, 'params': params} | ({'sessionId': self.session} if self.session else {})
        os.write(self.out, json.dumps(ask).encode() + b'\0')
        while True:
            while b'\0' not in self.rest:
                more = os.read(self.into, 1 << 20)
                assert more, 'the browser has ended'
                self.rest += more
            message, self.rest = self.rest.split(b'\0', 1)
            answer = json.loads(message)
            if answer.get('id') == self.number:
                assert 'error' not in answer, f'{method}: {answer["error"]}'
                return answer['result']

    def size(self, width, height, dark=False):
        self.call('Emulation.setDeviceMetricsOverride', width=width, height=height, deviceScaleFactor=1, mobile=False)
        self.call('Emulation.setEmulatedMedia', features=[{'name': 'prefers-color-scheme', 'value': 'dark' if dark else 'light'}])

    def open(self, address):
        self.call('Page.navigate', url=address)

    def eval(self, script):
        """The value of a script, which may be a promise."""
        got = self.call('Runtime.evaluate', expression=script, awaitPromise=True, returnByValue=True)
        assert 'exceptionDetails' not in got, f'{script}: {got["exceptionDetails"]}'
        return got['result'].get('value')

    def wait(self, what, script):
        """Until the script gives something that is true, which is returned."""
        got = []

        def is_true():
            try:
                got[:] = [self.eval(script)]
            except AssertionError as e:
                if 'navigated' not in str(e):  # the page has made way for the next one
                    raise
                return None
            return got[0]
        try:
            wait_until(what, is_true, WAIT)
        except AssertionError as e:
            raise AssertionError(f'{e}; the page says: {self.eval("document.body.innerText")[:2000]}') from None
        return got[0]

    def place(self, selector):
        """The middle of an element that can be seen."""
        return self.wait(f'{selector} is there', f'''(() => {{
            const e = document.querySelector({json.dumps(selector)}), r = e && e.getBoundingClientRect();
            if (!r || !r.width || e.disabled) return null;
            e.scrollIntoView({{block: 'nearest'}});
            const s = e.getBoundingClientRect();
            return [s.x + s.width / 2, s.y + s.height / 2]; }})()''')

    def mouse(self, kind, at, buttons=0):
        self.call('Input.dispatchMouseEvent', type='mouse' + kind, x=at[0], y=at[1], button='left' if kind != 'Moved' or buttons else 'none',
                  buttons=buttons, clickCount=1)

    def click(self, selector):
        at = self.place(selector)
        self.mouse('Moved', at)
        self.mouse('Pressed', at, 1)
        self.mouse('Released', at)

    def drag(self, selector, to):
        a, b = self.place(selector), self.place(to)
        self.mouse('Moved', a)
        self.mouse('Pressed', a, 1)
        for k in range(1, 6):
            self.mouse('Moved', [a[i] + (b[i] - a[i]) * k / 5 for i in (0, 1)], 1)
        self.mouse('Released', b)

    def key(self, key):
        self.call('Input.dispatchKeyEvent', type='keyDown', key=key, text=key if len(key) == 1 else '')
        self.call('Input.dispatchKeyEvent', type='keyUp', key=key)

    def picture(self, path, whole=True):
        with open(path, 'wb') as f:
            f.write(base64.b64decode(self.call('Page.captureScreenshot', captureBeyondViewport=whole)['data']))

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.out)
        os.close(self.into)
        shutil.rmtree(self.profile, ignore_errors=True)
