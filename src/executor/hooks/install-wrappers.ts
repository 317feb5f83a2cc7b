/**
 * Wraps Python, pip and npm, which install next to themselves. Variables cannot redirect them:
 * `PIP_PREFIX` and `PIP_USER` break a script's own virtual environments, and `NPM_CONFIG_PREFIX`
 * breaks nvm and hides the node's global npmrc.
 */
import { mkdir, realpath, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { singleQuote } from '../../core/text/shell-quote.ts';
import { findTool } from '../capabilities/tools.ts';

/** The endings of the names `python` and `pip`: none, 3, and 3.6 to 3.20. */
const VERSIONS = ['', '3', ...Array.from({ length: 15 }, (_, at) => `3.${at + 6}`)];

/**
 * Prints the interpreter of a virtual environment on top of the Python that runs it, and creates
 * that environment on first use. Several processes may do so at once. It does without `venv`, which
 * cannot build on another virtual environment.
 *
 * A cache may restore `~/.local` in another execution at any time, so the environment is in there,
 * and none of its files names the execution's directory.
 */
const ENVIRONMENT = String.raw`
import binascii, os, site, sys

installs, home, starter = sys.argv[1:]
real = os.path.realpath(sys.executable)
origin = binascii.crc32(repr([os.path.realpath(sys.prefix), real]).encode())
name = "python-%d.%d-%x" % (sys.version_info[:2] + (origin,))
root = home + "/.local/lib/" + name
created = installs + "/" + name
python = root + "/bin/" + name

def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    partial = "%s/%d" % (installs, os.getpid())
    with open(partial, "wb") as file:
        file.write(os.fsencode(text))
    os.chmod(partial, 0o755)
    os.replace(partial, path)

def link(target, path):
    try:
        os.symlink(target, path)
    except FileExistsError:
        pass

def search(directories, start=""):
    return "".join("import site; site.addsitedir(%s%a)\n" % (start, each) for each in directories)

def wrap_programs():
    from shlex import quote
    for each in os.scandir(sys.prefix + "/bin"):
        wrapper = installs + "/bin/" + each.name
        if each.is_file() and os.access(each.path, os.R_OK) and not os.path.exists(wrapper):
            with open(each.path, "rb") as file:
                start = file.read(512)
            if start.startswith(b"#!") and os.fsencode(sys.prefix + "/bin/python") in start:
                write(wrapper, '#!/bin/sh\nexec %s %s "$@"\n' % (quote(python), quote(each.path)))

def create():
    import sysconfig
    packages = [
        sysconfig.get_path(kind, "posix_prefix", {"base": root, "platbase": root})
        for kind in ("purelib", "platlib")
    ]
    for each in packages + [home + "/.local/bin"]:
        os.makedirs(each, exist_ok=True)
    link("../../bin", root + "/bin")
    link(real, python)
    if os.path.exists(sys.prefix + "/pip.conf"):
        link(sys.prefix + "/pip.conf", root + "/pip.conf")
    with open(installs + "/relocate.py") as file:
        write(packages[0] + "/_skein_relocate.py", file.read())
    arguments = (name, os.path.relpath(starter, home + "/.local/bin"))
    hook = "import atexit, _skein_relocate; atexit.register(_skein_relocate.run, %a, %a)\n"
    write(packages[0] + "/relocate.pth", hook % arguments)
    # The node's own programs, such as its pytest, must also see what the module installs.
    if sys.prefix != sys.base_prefix:
        write(packages[0] + "/node.pth", search(site.getsitepackages([sys.prefix])))
        wrap_programs()
    elif site.getusersitepackages().startswith(home + "/"):
        relative = ["/" + os.path.relpath(each, site.USER_SITE) for each in packages]
        write(site.USER_SITE + "/" + name + ".pth", search(relative, "site.USER_SITE + "))
    base = getattr(sys, "_home", None) or os.path.dirname(real)
    settings = (base, str(sys.base_prefix in site.PREFIXES).lower())
    write(root + "/pyvenv.cfg", "home = %s\ninclude-system-site-packages = %s\n" % settings)
    write(created, "")

if sys.version_info < (3, 6):
    python = sys.executable
elif not all(map(os.path.exists, [created, root + "/pyvenv.cfg", python])):
    create()
print(python)
`;

/**
 * When pip exits, makes the programs that it has installed find their Python by a relative path.
 * Python reads the new header as a comment, because it skips the form feed before `#`. For sh, that
 * word is a command that does not exist. A comment on line 2 stays there, as it may name an encoding.
 */
const RELOCATE = String.raw`
import os, sys

def run(name, starter):
    if "pip._internal" not in sys.modules or os.path.basename(sys.prefix) != name:
        return
    import re
    python = b'"?%s"?' % re.escape(os.fsencode(sys.executable))
    old = re.compile(b"#!(?:%s|/bin/sh\n'''exec' %s .*\n' ''')\n([ \t]*#.*\n|)" % (python, python))
    words = '"$(dirname "$(readlink -f "$0")")/%s" "$0" "$@"' % starter
    new = os.fsencode("\f#/ 2>/dev/null || exec %s\n" % words)
    for each in list(os.scandir(sys.prefix + "/bin")):
        if each.is_file(follow_symlinks=False) and os.access(each.path, os.R_OK):
            with open(each.path, "rb") as file:
                header = old.match(file.read(4096))
                rest = header and header.string[header.end():] + file.read()
            if header:
                partial = "%s/%d" % (sys.prefix, os.getpid())
                with open(partial, "wb") as file:
                    file.write(b"#!/bin/sh\n" + header.group(1) + new + rest)
                os.chmod(partial, 0o755)
                os.replace(partial, each.path)
`;

interface Place {
  /** The path under which the module sees the directory with the wrappers' files. */
  readonly directory: string;
  readonly home: string;
  /** The PATH on which the real programs are found. */
  readonly path: string;
  readonly wrapsPython: boolean;
}

/**
 * Returns the directory with the wrappers, or '' on Windows. Throws file-system errors.
 * @param directory A directory of the execution that no module can reach yet.
 */
export async function writeWrappers(directory: string, place: Place): Promise<string> {
  if (process.platform === 'win32') return '';
  const { path, wrapsPython } = place;
  const bin = join(directory, 'bin');
  const write = (name: string, script: string): Promise<void> =>
    writeFile(join(bin, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const wrap = async (name: string, python: string, options: string): Promise<void> => {
    const starter = `../python-of-${name}`;
    const seen = join(place.directory, 'bin', starter);
    await write(starter, pythonWrapper(python, '', seen, place));
    await write(name, pythonWrapper(python, options, seen, place));
  };
  await mkdir(bin);
  await writeFile(join(directory, 'relocate.py'), RELOCATE);
  await writeFile(join(directory, 'environment.py'), ENVIRONMENT);
  for (const version of wrapsPython ? VERSIONS : []) {
    const python = findTool(`python${version}`, path);
    if (python !== undefined) await wrap(`python${version}`, python, '');
    const pip = findTool(`pip${version}`, path);
    const owner = pip && (python ?? findTool('python3', dirname(pip)) ?? findTool('python3', path));
    if (owner !== undefined) await wrap(`pip${version}`, owner, '-m pip');
  }
  const npm = findTool('npm', path);
  if (npm !== undefined) await write('npm', await npmWrapper(npm, place));
  return bin;
}

/**
 * A script's own virtual environment may be cached, so it must not link to the temporary one.
 * @param starter The wrapper through which installed programs start the same Python.
 */
function pythonWrapper(
  python: string,
  options: string,
  starter: string,
  { directory, home }: Place,
): string {
  const real = unwrapped(python, directory);
  const words = [join(directory, 'environment.py'), directory, home, starter].map(singleQuote);
  return `case "$1$2" in -mvenv*) exec ${real} "$@"; esac
skein_python=$(${real} -E ${words.join(' ')}) || exit
exec "$skein_python" ${options} "$@"`;
}

async function npmWrapper(npm: string, { directory, home }: Place): Promise<string> {
  const mayBeShim = !(await realpath(npm)).endsWith('npm-cli.js');
  const real = mayBeShim ? unwrapped(npm, directory) : singleQuote(npm);
  return `case " $* " in *" -g "* | *" --global"* | *" --location"?"global "* | " link "* | *"get prefix ")
  if [ -z "$NPM_CONFIG_PREFIX$npm_config_prefix" ] && ! grep -qs '^prefix *=' ~/.npmrc; then
    NPM_CONFIG_GLOBALCONFIG=$(${real} config get globalconfig --global) || exit
    export NPM_CONFIG_GLOBALCONFIG NPM_CONFIG_PREFIX=${singleQuote(join(home, '.local'))}
    mkdir -p "$NPM_CONFIG_PREFIX/lib"
  fi
esac
exec ${real} "$@"`;
}

/**
 * Returns the shell words that start a program without the wrappers on PATH. The shim of a version
 * manager such as pyenv would otherwise find the wrapper again.
 */
function unwrapped(program: string, directory: string): string {
  const entry = `"${join(directory, 'bin').replaceAll(/[\\"$`]/g, '\\$&')}:"`;
  return `/usr/bin/env PATH="\${PATH%%${entry}*}\${PATH##*${entry}}" ${singleQuote(program)}`;
}
