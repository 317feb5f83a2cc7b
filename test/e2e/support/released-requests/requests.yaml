# Requests that the examples and the manual lack. `args` defaults to `run p.yaml`, and INPUT_FILES are
# beside the `files`. Record the releases again after a change.
env-file of the pipeline:
  files:
    p.yaml: |
      env-file: sizes.env
      modules: { bill: { effectful: true, run: echo "$UNIT" } }
env-file of a module:
  files:
    p.yaml: |
      source: .
      modules: { bill: { env-file: [sizes.env], cache: true, run: echo "$UNIT" } }
env-file of a long pipeline:
  files:
    p.yaml: |
      env-file: sizes.env
      modules:
        a: { uses: ./part.yaml, strategy: { matrix: { n: [1, 2, 3, 4, 5, 6, 7, 8], m: [1, 2, 3, 4, 5, 6] } } }
    part.yaml: |
      modules:
        one: { run: echo one, timeout: 1m, retry: 2 }
        two: { run: echo two, needs: one, requires: { cpu: 2 } }
reusable pipeline with a cached module and a file parameter:
  args: [run, p.yaml, -p, text=text.txt]
  files:
    p.yaml: |
      params: { text: { type: file } }
      modules: { count: { uses: ./part.yaml, with: { text: '${{ params.text }}' } } }
    part.yaml: &counter |
      params: { text: { type: file } }
      modules:
        words:
          cache: true
          inputs: { TEXT: '${{ params.text }}' }
          run: wc -w < "$TEXT" > count
          outputs: { count: count }
reusable pipeline with a path for its file parameter:
  files:
    p.yaml: |
      modules: { count: { uses: ./part.yaml, with: { text: text.txt } } }
    part.yaml: *counter
reusable pipeline with defaults:
  files:
    p.yaml: |
      modules: { each: { uses: ./part.yaml, foreach: [1, 2.50], with: { n: '${{ item }}' } } }
    part.yaml: |
      env-file: sizes.env
      params:
        data: { type: files, default: data }
        n: { type: number, default: 1.0 }
        label: { default: north }
      modules:
        size: { cache: true, foreach: '${{ params.data }}', run: 'wc -c "${{ item }}"; echo ${{ params.label }}' }
reusable pipelines in a matrix of maps:
  files:
    p.yaml: |
      modules:
        build:
          uses: ./part.yaml
          strategy: { matrix: { target: [{ os: linux, arch: x64 }, { os: mac, arch: arm64 }] } }
          with: { os: '${{ matrix.target.os }}' }
        report: { needs: build, if: always(), run: 'echo ${{ needs.build.result }}' }
    part.yaml: |
      params: { os: {} }
      modules: { make: { if: "params.os != 'none'", run: 'echo ${{ params.os }}' } }
shebang without options:
  files:
    p.yaml: |
      modules: { a: { run: "#!/bin/bash\necho ${{ run.id }}" } }
shebang with options:
  files:
    p.yaml: |
      source: .
      modules:
        a: { working-directory: data, run: "#!/bin/bash -eu\necho ${{ run.id }}" }
        b: { run: "\n#!/bin/sh -x\necho 'b'\n" }
shebang of another shell:
  files:
    p.yaml: |
      modules:
        a: { run: "#!/usr/bin/env zsh\necho 'a'\n" }
        b: { run: "#!/bin/bash -l\necho b" }
        c: { shell: bash, run: "#!/bin/dash\necho c" }
shebang in steps and services:
  files:
    p.yaml: |
      modules:
        a:
          services:
            one: { run: "#!/bin/bash -u\nsleep 9", ready: "#!/bin/dash\ntest 'x'" }
            two: { run: "#!/usr/bin/env zsh\nsleep '9'\n" }
          steps: [{ run: "#!/bin/bash -u\necho a" }, { run: "#!/bin/dash\necho b\n" }]
        b:
          services: { one: { run: "#!/bin/bash -u\nsleep 9" } }
          run: "#!/bin/bash -u\necho b"
values of failed items:
  files:
    p.yaml: |
      modules:
        a: { foreach: [1, 2], continue-on-error: true, run: echo n=1 >> "$SKEIN_OUTPUT" }
        b: { needs: a, foreach: '${{ needs.a.outputs.n }}', run: echo }
        c: { needs: a, if: always(), run: 'echo ${{ needs.a.outputs.n }}' }
temporary home and sandbox:
  files:
    p.yaml: |
      modules:
        a: { home: temporary, run: pip install x }
        b: { sandbox: true, run: echo "$GITHUB_STEP_SUMMARY" }
        c: { container: 'alpine:3', run: echo }
dependency cache:
  files:
    p.yaml: |
      source: .
      modules:
        a: { run: make, cache: { key: "k-${{ hashFiles('*.txt') }}", paths: [build] }, outputs: { all: . } }
Python function with whole floats:
  args: [run, p.yaml, -p, rate=2.0]
  files:
    p.yaml: |
      params: { rate: { type: number } }
      modules: { fit: { uses: './fit.py#fit', cache: true, strategy: { matrix: { x: [1.0, 2] } } } }
    fit.py: |
      def fit(ctx):
          return {"y": ctx.matrix["x"] * ctx.params["rate"]}
selected items:
  args: [run, p.yaml, --only, 'a[1]', --only, 'b[2]', --priority, '7', --keep-failed]
  files:
    p.yaml: |
      modules:
        a: { foreach: [x, y, z], run: echo "$SKEIN_ITEM_INDEX" }
        b: { foreach: [x, y, z], cache: true, run: 'echo ${{ item }}' }
selected items of a function:
  args: [run, p.yaml, --only, 'a[1]']
  files:
    p.yaml: |
      modules: { a: { foreach: [x, y], uses: './f.py#f' } }
    f.py: |
      def f(ctx):
          return {}
pipeline on standard input:
  args: [run, '-']
  stdin: "env-file: sizes.env\nmodules: { a: { run: echo } }\n"
exec of one command:
  args: [exec, --, echo, 'a b', "it's"]
exec of a script:
  args: [exec, --shell, -e, A=b, --cpu, '2', --timeout, 5m, --, 'wc -w text.txt > count']
exec with inputs and outputs:
  args: [exec, --in, data, --in, Makefile, --out, build, --, make]
exec with standard input:
  args: [exec, -i, --, wc]
  stdin: some words
exec over values:
  args: [exec, --values, -j, '2', --, echo, '{}']
  stdin: "a\nb c\n"
exec over files:
  args: [exec, --, cp, '{}', '{.}.copy']
  stdin: "text.txt\ndata/sizes.txt\n"
exec over files and values, with a script:
  args: [exec, --shell, --, 'echo {/} {//} {/.} > {}.out']
  stdin: "text.txt\nnothing\n"
exec in a container:
  args: [exec, --container, 'alpine:3', --secret, NPM_TOKEN, --no-out, --, 'true']
