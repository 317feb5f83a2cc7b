"""Runs a command and waits for all its descendants, so that the CPU time of orphans counts too."""

import ctypes
import os
import subprocess
import sys
from contextlib import suppress

PR_SET_CHILD_SUBREAPER = 36

if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) != 0:
    sys.exit("cannot adopt orphaned processes")
status = subprocess.call(sys.argv[1:])
with suppress(ChildProcessError):
    while True:
        os.wait()
sys.exit(status)
