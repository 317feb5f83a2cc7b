/**
 * Programs that report what a module is given, as one output value for each name in `$SEE`. They
 * leave out only the manual's fixed list. The shell script lives on the node, and the functions get
 * the names in reverse, so no search of a module's text can tell what it reads.
 */

/** The variables on the fixed list. Those that hold a path on the node are found by their value. */
const EXEMPT = 'SKEIN_(RUN_ID|ATTEMPT|FENCE|IDEMPOTENCY_KEY|EXECUTION|NODE|MODULE|ITEM_INDEX)';

export const shellObserver = String.raw`
files() (
  cd "$1"
  { find -L . -type f -exec cksum {} +; find . -type f -perm -100; } | sort
)
see() {
  case $1 in
    vne) NEED= env | grep -Ev "^(${EXEMPT}|$INHERITED|NEED|SKEIN_EXPR_.*|_|SHLVL|OLDPWD)=|$NODE_ROOT" | sort ;;
    smarap) cat "$SKEIN_PARAMS_FILE" ;;
    ecruos) files . ;;
    sezis) ls -lnR | awk '/^-/ { print $5, $NF }' ;;
    stupni) if [ -d "$IN" ]; then files "$IN"; elif [ -n "$IN" ]; then cksum < "$IN"; fi ;;
    meti) if [ -f "$ITEM" ]; then basename "$ITEM"; cat "$ITEM"; else echo "$ITEM"; fi ;;
    sdeen) echo "$NEED" ;;
    erahs) cat "$NODE_ROOT/share" ;;
  esac
}
set -f
ITEM=$1
seen=$(for name in $SEE; do echo $name= $(see $name); done)
printf '%s\n' "$seen" > seen.txt
printf '%s\n' "$seen" "digest=$(cksum < seen.txt)" >> "$SKEIN_OUTPUT"
`;

/** Both functions remember what they read, so a later item in a warm process reads nothing. */
export const typescriptObserver = String.raw`
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';

const hash = (data) => createHash('md5').update(data).digest('hex').slice(0, 8);
const list = (path, describe) =>
  statSync(path).isDirectory()
    ? readdirSync(path).sort().map((name) => [name, list(path + '/' + name, describe)])
    : describe(path);
const files = (path) => list(path, (file) => [hash(readFileSync(file)), statSync(file).mode & 0o100]);
const remembered = {};

function see(ctx, name) {
  if (name === 'ecruos') return files(ctx.workDir);
  if (name === 'sezis') return list(ctx.workDir, (file) => statSync(file).size);
  if (name === 'stupni') return ctx.inputs.IN && files(ctx.inputs.IN);
  if (name === 'meti') return ctx.itemFile ? [ctx.itemFile, files(ctx.item)] : ctx.item;
  if (name === 'erahs') return readFileSync(process.env.NODE_ROOT + '/share', 'utf8');
  if (name === 'vne') return ctx.env;
  const read = () => ctx[[...name].reverse().join('')];
  return (remembered[ctx.runId + ctx.env.LABEL + name] ??=
    name === 'sdeen' ? hash(JSON.stringify(read())) : read());
}

export function observe(ctx) {
  const seen = {};
  for (const name of ctx.env.SEE.split(' ')) seen[name] = JSON.stringify(see(ctx, name) ?? null);
  writeFileSync(ctx.workDir + '/seen.txt', JSON.stringify(seen));
  return { ...seen, digest: hash(JSON.stringify(seen)) };
}
`;

export const pythonObserver = String.raw`
import json, os, zlib
from pathlib import Path

remembered = {}

def listing(path, describe):
    if path.is_dir():
        return [[child.name, listing(child, describe)] for child in sorted(path.iterdir())]
    return describe(path)

def files(path):
    return listing(Path(path), lambda file: [zlib.crc32(file.read_bytes()), file.stat().st_mode & 0o100])

def read(ctx, name):
    if name == "ecruos": return files(".")
    if name == "sezis": return listing(Path("."), lambda file: file.stat().st_size)
    if name == "stupni": return "IN" in ctx.inputs and files(ctx.inputs["IN"])
    if name == "erahs": return Path(os.environ["NODE_ROOT"], "share").read_text()
    value = getattr(ctx, name[::-1].replace("N", "_n"))
    return zlib.crc32(json.dumps(value).encode()) if name == "sdeen" else value

def see(ctx, name):
    if name == "meti": return [vars(ctx.item_file), files(ctx.item)] if ctx.item_file else ctx.item
    if name == "vne": return [ctx.env, os.environ.get("OMP_NUM_THREADS")]
    key = ctx.run_id, ctx.env["LABEL"], name
    if key not in remembered: remembered[key] = read(ctx, name)
    return remembered[key]

def observe(ctx):
    seen = {name: json.dumps(see(ctx, name)) for name in ctx.env["SEE"].split()}
    Path("seen.txt").write_text(json.dumps(seen))
    return {**seen, "digest": zlib.crc32(json.dumps(seen).encode())}
`;

export function reversed(name: string): string {
  return name.split('').toReversed().join('');
}
