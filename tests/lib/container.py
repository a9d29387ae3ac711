# SPDX-License-Identifier: GPL-2.0-or-later
"""Executes a command under what a container's runtime imposes.

  container.py [--ids COUNT] [--refuse CALL,...] [--listener] [--without CAPABILITY,...] COMMAND...
"""
import argparse
import ctypes
import errno
import os
import struct

TOP = os.path.join(os.path.dirname(os.path.abspath(__file__)), '../..')
CAPABILITIES = {'lease': 28, 'sys_ptrace': 19, 'sys_admin': 21, 'sys_nice': 23, 'sys_resource': 24, 'sys_time': 25, 'checkpoint_restore': 40}
PR_CAPBSET_DROP, CLONE_NEWUSER, SET_MODE_FILTER, NEW_LISTENER = 24, 0x10000000, 1, 8
LOAD, IF_EQUAL, RETURN, ERRNO, ALLOW = 0x20, 0x15, 0x06, 0x50000, 0x7fff0000
libc = ctypes.CDLL(None, use_errno=True)


def call_numbers():
    with open(os.path.join(TOP, 'src/syscalls/syscalls.tbl')) as f:
        return {words[2]: int(words[0]) for words in map(str.split, f) if words and words[0].isdigit()}


def enter_user_namespace(count):
    """Its ids are the machine's first ones. Only a process outside may say so."""
    entered, tell = os.pipe()
    pid = os.getpid()
    helper = os.fork()
    if helper == 0:
        os.close(tell)
        os.read(entered, 1)
        for name in ('uid_map', 'gid_map'):
            with open(f'/proc/{pid}/{name}', 'w') as f:
                f.write(f'0 0 {count}')
        os._exit(0)
    assert libc.unshare(CLONE_NEWUSER) == 0, os.strerror(ctypes.get_errno())
    os.close(tell)
    assert os.waitpid(helper, 0)[1] == 0


def install_filter(refused, flags):
    numbers, rows = call_numbers(), [(LOAD, 0, 0, 0)]
    for name in refused:  # C libraries try clone() only after ENOSYS
        rows += [(IF_EQUAL, 0, 1, numbers[name]), (RETURN, 0, 0, ERRNO | (errno.ENOSYS if name == 'clone3' else errno.EPERM))]
    rows.append((RETURN, 0, 0, ALLOW))
    code = ctypes.create_string_buffer(b''.join(struct.pack('HBBI', *row) for row in rows))
    r = libc.syscall(numbers['seccomp'], SET_MODE_FILTER, flags, struct.pack('HP', len(rows), ctypes.addressof(code)))
    assert r >= 0, os.strerror(ctypes.get_errno())
    if flags & NEW_LISTENER:
        os.set_inheritable(r, True)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument('--ids', type=int)
    parser.add_argument('--refuse', type=lambda text: text.split(','), default=[])
    parser.add_argument('--listener', action='store_true')
    parser.add_argument('--without', type=lambda text: text.split(','), default=[])
    parser.add_argument('command', nargs=argparse.REMAINDER)
    args = parser.parse_args()
    if args.ids:
        enter_user_namespace(args.ids)
    if args.refuse or args.listener:
        install_filter(args.refuse, NEW_LISTENER if args.listener else 0)
    for name in args.without:
        assert libc.prctl(PR_CAPBSET_DROP, CAPABILITIES[name], 0, 0, 0) == 0
    os.execvp('env', ['env', '--default-signal', *args.command])  # Python ignores SIGPIPE


main()
