/**
 * Builds a small interpreter written in C on nodes that share no file system. Each source file is
 * compiled by its own module on any node with gcc, and the objects are then linked. Another module
 * builds the program serially on one node, and the last one checks that the two binaries are
 * identical.
 *
 *     skein run examples/build
 *     skein runs download RUN --out built && built/test/program/lisp < examples/build/primes.lisp
 */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { defineModule, definePipeline, type ModuleDefinition } from 'skein';

/**
 * The flags keep working directories and random values out of gcc's output, so that the build is
 * reproducible.
 */
const COMPILE = 'gcc -std=c99 -Wall -O2 -ffile-prefix-map="$SOURCES"=.';
const LINK = 'gcc -o lisp';

const units = readdirSync(path.join(import.meta.dirname, 'src'))
  .filter((name) => name.endsWith('.c'))
  .map((name) => path.basename(name, '.c'))
  .toSorted();

const common = { requires: { tools: { gcc: '>=4.9' } }, timeout: '5m', retry: 2 } as const;

function compile(unit: string): ModuleDefinition {
  return defineModule({
    ...common,
    inputs: { SOURCES: '${{ params.sources }}' },
    run: `${COMPILE} -frandom-seed=${unit} -c "$SOURCES/${unit}.c" -o ${unit}.o`,
    outputs: { object: `${unit}.o` },
    // A later run with the same sources reuses the object file.
    cache: 'strict',
  });
}

export default definePipeline({
  name: 'build',
  params: {
    sources: { type: 'files', default: 'src', description: 'Directory with the source files' },
    program: {
      type: 'file',
      default: 'primes.lisp',
      description: 'Lisp program to test the interpreter with',
    },
  },
  modules: {
    ...Object.fromEntries(units.map((unit) => [`compile-${unit}`, compile(unit)])),
    link: defineModule({
      ...common,
      needs: units.map((unit) => `compile-${unit}`),
      inputs: Object.fromEntries(
        units.map((unit) => [`OBJECT_${unit}`, `\${{ needs['compile-${unit}'].outputs.object }}`]),
      ),
      run: `${LINK} ${units.map((unit) => `"$OBJECT_${unit}"`).join(' ')}`,
      outputs: { program: 'lisp' },
    }),
    serial: defineModule({
      ...common,
      inputs: { SOURCES: '${{ params.sources }}' },
      run: [
        ...units.map(
          (unit) =>
            `${COMPILE} -frandom-seed=${unit} -c "$SOURCES/${unit}.c" -o ${unit}.o || exit 1`,
        ),
        `${LINK} ${units.map((unit) => `${unit}.o`).join(' ')}`,
      ].join('\n'),
      outputs: { program: 'lisp' },
    }),
    test: defineModule({
      needs: ['link', 'serial'],
      inputs: {
        LINKED: '${{ needs.link.outputs.program }}',
        SERIAL: '${{ needs.serial.outputs.program }}',
        PROGRAM: '${{ params.program }}',
      },
      run: `
        cmp "$LINKED" "$SERIAL" || { echo 'the two builds differ'; exit 1; }
        "$LINKED" < "$PROGRAM" > answer || exit 1
        cat answer
        cp "$LINKED" lisp
        sum=$(sha256sum lisp 2> /dev/null || shasum -a 256 lisp)
        echo "sha256=\${sum%% *}" >> "$SKEIN_OUTPUT"`,
      outputs: { program: 'lisp', answer: 'answer' },
    }),
  },
});
