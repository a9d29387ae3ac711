# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash
# A pool of two takes spectra of signals. Each batch of 8 MB comes in a new shared_memory segment, and is changed in place.
# Needs: python3-numpy
# Kind: stays
# Model: tasks=2 serial=0.35 confined_percent=100
n=$(((135 * SCALE + 99) / 100))

prepare() {
	cat >job.py <<'END'
import multiprocessing, sys, zlib
from multiprocessing import resource_tracker, shared_memory
import numpy
SHAPE = (2, 128, 4096)
def low_pass(task):
    name, half = task
    segment = shared_memory.SharedMemory(name)
    signals = numpy.ndarray(SHAPE, buffer=segment.buf)[half]
    signals[:] = numpy.fft.irfft(numpy.fft.rfft(signals)[:, :512], SHAPE[2])
    del signals
    segment.close()
random, check = numpy.random.default_rng(1), 0
resource_tracker.ensure_running()
with multiprocessing.get_context('fork').Pool(2) as pool:
    for _ in range(int(sys.argv[1])):
        segment = shared_memory.SharedMemory(create=True, size=8 * int(numpy.prod(SHAPE)))
        random.random(out=numpy.ndarray(SHAPE, buffer=segment.buf))
        pool.map(low_pass, [(segment.name, 0), (segment.name, 1)])
        check = zlib.crc32(segment.buf, check)
        segment.close()
        segment.unlink()
print(check)
END
}
job=(python3 ../job.py "$n")
