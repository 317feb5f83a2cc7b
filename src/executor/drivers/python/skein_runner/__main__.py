"""The entry point of a pooled process: `python3 __main__.py BUNDLE SCRIPTS_DIRECTORY`."""

import os
import sys

# The children of `multiprocessing` load this file too, under another name.
if __name__ == "__main__":
    here = os.path.dirname(os.path.abspath(__file__))
    user_path = [entry for entry in sys.path if os.path.realpath(entry) != os.path.realpath(here)]
    # Skein's own directory must be neither importable for the function nor written to.
    sys.path[:] = [*user_path, os.path.dirname(here)]
    dont_write_bytecode, sys.dont_write_bytecode = sys.dont_write_bytecode, True
    from skein_runner.host import main

    sys.path[:] = user_path
    sys.dont_write_bytecode = dont_write_bytecode
    main(*sys.argv[1:])
