/**
 * Makes an environment's pip, and Poetry, install into the layer of the module that runs them (see
 * `executor/hooks/packages.ts`). Only pip sees the layer as a virtual environment, because conda
 * packages find their libraries and data through `sys.prefix`.
 */
import { chmod, readdir, realpath, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { LAYER_VARIABLE } from '../../../executor/hooks/packages.ts';

const STARTUP_NAME = '_skein_layer.py';

/** Every interpreter of the environment imports this at startup, so it also suits old versions. */
const STARTUP = String.raw`
import os, site, sys

layer = os.environ.get("${LAYER_VARIABLE}")

def make(create, *args):
    try:
        create(*args)
    except OSError:
        pass  # Another process of the module was first.

class PipRedirect:
    @staticmethod
    def find_spec(name, path=None, target=None):
        if name != "pip._internal.cli.main":
            return None
        program = sys.argv[0].rstrip("0123456789.")
        if not program.endswith(("/pip", "/pip/__main__.py")):
            return None
        python = layer + "/venv/python"
        make(os.mkdir, layer + "/venv")
        make(os.symlink, sys.executable, python)
        with open(layer + "/pyvenv.cfg", "a") as file:
            file.write("home = %s/bin\ninclude-system-site-packages = true\n" % sys.prefix)
        os.execv(python, [python, sys.prefix + "/bin/pip"] + sys.argv[1:])

def redirect_poetry():
    import sysconfig
    shared_paths = sysconfig.get_paths
    def get_paths(*args, **options):
        paths = shared_paths(*args, **options)
        if not args and not options:
            for name in ("purelib", "platlib", "scripts", "data", "include"):
                below = os.path.relpath(paths[name], sys.prefix)
                paths[name] = os.path.normpath(os.path.join(layer, below))
                make(os.makedirs, paths[name])
        return paths
    sysconfig.get_paths = get_paths

if layer and sys.prefix == getattr(sys, "base_prefix", None):
    shared = os.path.dirname(__file__)
    own = os.path.join(layer, os.path.relpath(shared, sys.prefix))
    if own not in sys.path and shared in sys.path:
        make(os.makedirs, own)
        sys.path.insert(sys.path.index(shared), own)
        site.addsitedir(own)
    sys.meta_path.insert(0, PipRedirect)
    # Poetry may be installed anywhere. It finds its target by running "python -I -W ignore".
    if getattr(sys.flags, "isolated", 0) and sys.warnoptions == ["ignore"]:
        redirect_poetry()
`;

/** Installers that are not redirected, such as uv, refuse with this message (PEP 668). */
const MARKER = `[externally-managed]
Error=Other modules share this environment. Run "pip install", or create a virtual environment.
`;

const INSTALL = String.raw`
import py_compile, sys, sysconfig
def write(place, name, text):
    path = sysconfig.get_path(place) + "/" + name
    with open(path, "w") as file:
        file.write(text)
    return path
py_compile.compile(write("purelib", "${STARTUP_NAME}", sys.argv[1]))
write("purelib", "skein-layer.pth", "import _skein_layer\n")
write("stdlib", "EXTERNALLY-MANAGED", sys.argv[2])
`;

/** Raise this when `STARTUP` changes, so that existing environments get it too. */
export const LAYER_VERSION = 1;

/** The arguments with which the interpreter of a new environment sets this up. */
export const LAYER_SETUP_ARGUMENTS = ['-E', '-s', '-c', INSTALL, STARTUP, MARKER] as const;

/**
 * Replaces the startup code of an existing environment. The node writes it itself, because a module
 * user may no longer write there, and the node must not run that user's Python.
 */
export async function renewLayer(prefix: string): Promise<void> {
  const libraries = join(await realpath(prefix), 'lib');
  const names = await readdir(libraries).catch(() => []);
  for (const name of names.filter((one) => one.startsWith('py'))) {
    const file = join(libraries, name, 'site-packages', STARTUP_NAME);
    // A package's symlinks and hard links may lead out of the environment.
    if ((await realpath(file).catch(() => undefined)) !== file) continue;
    await rm(file);
    await writeFile(file, STARTUP, { flag: 'wx' });
    await chmod(file, 0o644);
  }
}
