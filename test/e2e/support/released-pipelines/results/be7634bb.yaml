examples/merge-lanes/pipeline.yaml:
  phase: succeeded
  facts:
    "filter: phase": succeeded
    "merge: phase": succeeded
    "count: phase": succeeded
    "filter[0]: phase": succeeded
    "filter[0]: artifact reads/lane.fastq": |
      @liver:1:1
      ACGTACGT
      +
      IIIIIIII
    "filter[1]: phase": succeeded
    "filter[1]: artifact reads/lane.fastq": |
      @brain:1:1
      CATGGTAC
      +
      IIIIIIII
      @brain:1:2
      AGCTTAGC
      +
      IIIIIIII
    "filter[2]: phase": succeeded
    "filter[2]: artifact reads/lane.fastq": |
      @liver:2:1
      TTGACCAG
      +
      IIIIIIII
      @liver:2:2
      GGCATCAA
      +
      IIIIIIII
    "merge[0]: phase": succeeded
    "merge[0]: artifact reads/liver.fastq": |
      @liver:1:1
      ACGTACGT
      +
      IIIIIIII
      @liver:2:1
      TTGACCAG
      +
      IIIIIIII
      @liver:2:2
      GGCATCAA
      +
      IIIIIIII
    "merge[1]: phase": succeeded
    "merge[1]: artifact reads/brain.fastq": |
      @brain:1:1
      CATGGTAC
      +
      IIIIIIII
      @brain:1:2
      AGCTTAGC
      +
      IIIIIIII
    "count[0]: phase": succeeded
    "count[0]: values":
      kept: "3"
    "count[1]: phase": succeeded
    "count[1]: values":
      kept: "2"
docs/behaviour/failures.md slow.yaml:
  phase: succeeded
  facts:
    "work: phase": succeeded
    "work[0]: phase": succeeded
    "work[1]: phase": succeeded
    "work[2]: phase": succeeded
    "work[3]: phase": succeeded
    "work[4]: phase": succeeded
    "work[5]: phase": succeeded
docs/cluster/isolation.md numbers.yaml:
  phase: succeeded
  facts:
    "sort: phase": succeeded
    "sort: log": |
      100000
docs/guides/caching.md pack.yaml:
  phase: succeeded
  facts:
    "generate: phase": succeeded
    "generate: artifact numbers/numbers": 588895 bytes with digest b2bc7d3f8b652d2e
    "pack: phase": succeeded
    "pack: artifact packed/numbers.gz": 588895 bytes with digest b2bc7d3f8b652d2e
docs/guides/caching.md build.yaml:
  phase: succeeded
  facts:
    "build: phase": succeeded
docs/guides/ci.md skein.yaml:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "test: log": |
      test -s text.txt
docs/guides/debug.md sort.yaml:
  phase: failed
  facts:
    "names: phase": succeeded
    "names: artifact list/names.txt": |
      grace
      ada
    "sort: phase": failed
    "sort: log": |
      sort: cannot read: name.txt: No such file or directory
docs/guides/earlier-results.md sales.yaml:
  phase: succeeded
  facts:
    "report: phase": succeeded
    "report: artifact report/report.txt": |
      Sales in eu
docs/guides/files-and-values.md words.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count: artifact counts/counts.txt": |
      and
      dog
      fox
      lazy
      quick
      the
docs/guides/files-and-values.md:48:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count: values":
      distinct: "6"
    "count: artifact counts/counts.txt": |
      and
      dog
      fox
      lazy
      quick
      the
    "report: phase": succeeded
    "report: artifact report/report.txt": |
      6 different words, led by:
      and
docs/guides/files-and-webhooks.md count.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count: log": |
      7
docs/guides/machines-and-gpus.md train.yaml:
  phase: succeeded
  facts:
    "train: phase": succeeded
    "train: log": |
      training with 2 threads
docs/guides/machines-and-gpus.md:30:
  phase: succeeded
  facts:
    "train: phase": succeeded
    "train[0]: phase": succeeded
    "train[0]: log": |
      rate 0.1 on device 0
    "train[1]: phase": succeeded
    "train[1]: log": |
      rate 0.01 on device 1
docs/guides/machines-and-gpus.md:59:
  phase: succeeded
  facts:
    "train: phase": succeeded
    "train: log": |
      training
docs/guides/notifications.md backup.yaml:
  phase: failed
  facts:
    "copy: phase": failed
    "copy: log": |
      cp: cannot stat 'photos.tar': No such file or directory
docs/guides/other-languages.md shout.yaml:
  phase: succeeded
  facts:
    "shout: phase": succeeded
    "shout[0]: phase": succeeded
    "shout[0]: values":
      text: HELLO
    "shout[1]: phase": succeeded
    "shout[1]: values":
      text: WORLD
docs/guides/other-languages.md shout.ts:
  phase: succeeded
  facts:
    "shout: phase": succeeded
    "shout[0]: phase": succeeded
    "shout[0]: values":
      text: HELLO
    "shout[1]: phase": succeeded
    "shout[1]: values":
      text: WIDE
    "shout[2]: phase": succeeded
    "shout[2]: values":
      text: WORLD
docs/guides/pipeline.md hello.yaml:
  phase: succeeded
  facts:
    "greet: phase": succeeded
    "greet: log": |
      Hello, world
docs/guides/pipeline.md:30:
  phase: succeeded
  facts:
    "greet: phase": succeeded
    "greet: log": |
      Hello, world
    "check: phase": succeeded
    "leave: phase": succeeded
    "leave: log": |
      Goodbye
docs/guides/pipeline.md:72:
  phase: succeeded
  facts:
    "greet: phase": succeeded
    "greet: log": |
      Hello, world
    "check: phase": succeeded
    "leave: phase": succeeded
    "leave: log": |
      The check ended in success
docs/guides/python.md primes.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count[0]: phase": succeeded
    "count[0]: values":
      primes: 4
    "count[1]: phase": succeeded
    "count[1]: values":
      primes: 25
    "count[2]: phase": succeeded
    "count[2]: values":
      primes: 168
docs/guides/retries.md fetch.yaml:
  phase: succeeded
  facts:
    "fetch: phase": succeeded
docs/guides/retries.md:32:
  phase: failed
  facts:
    "fetch: phase": failed
docs/guides/retries.md:56:
  phase: succeeded
  facts:
    "fetch: phase": succeeded
    "fetch: log": |
      continuing after part 1
docs/guides/retries.md deploy.yaml:
  phase: succeeded
  facts:
    "deploy: phase": succeeded
    "deploy: log": |
      deploying with the key KEY
docs/guides/sample-sheets.md samples.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count[0]: phase": succeeded
    "count[0]: values":
      lines: "2"
    "count[1]: phase": succeeded
    "count[1]: values":
      lines: "1"
docs/guides/sample-sheets.md:56:
  phase: succeeded
  facts:
    "sort: phase": succeeded
    "merge: phase": succeeded
    "sort[0]: phase": succeeded
    "sort[0]: artifact lane/lane.txt": |
      ACGT
      TTGA
    "sort[1]: phase": succeeded
    "sort[1]: artifact lane/lane.txt": |
      GGCC
    "merge[0]: phase": succeeded
    "merge[0]: artifact merged/007.txt": |
      ACGT
      TTGA
    "merge[1]: phase": succeeded
    "merge[1]: artifact merged/SEPT2.txt": |
      GGCC
docs/guides/schedules.md report.yaml:
  phase: succeeded
  facts:
    "report: phase": succeeded
    "report: log": |
      Report for 
docs/guides/schedules.md backup.yaml:
  phase: succeeded
  facts:
    "backup: phase": succeeded
    "backup: log": |
      backup
docs/guides/secrets-and-approvals.md release.yaml:
  phase: succeeded
  facts:
    "upload: phase": succeeded
    "upload: log": |
      uploading with ***
docs/guides/sweeps.md levels.yaml:
  phase: succeeded
  facts:
    "pack: phase": succeeded
    "pack[0]: phase": succeeded
    "pack[0]: values":
      bytes: "1760"
    "pack[1]: phase": succeeded
    "pack[1]: values":
      bytes: "1848"
    "pack[2]: phase": succeeded
    "pack[2]: values":
      bytes: "1848"
docs/guides/sweeps.md:35:
  phase: succeeded
  facts:
    "pack: phase": succeeded
    "pack[0]: phase": succeeded
    "pack[0]: values":
      bytes: "1760"
    "pack[1]: phase": succeeded
    "pack[1]: values":
      bytes: "9089"
    "pack[2]: phase": succeeded
    "pack[2]: values":
      bytes: "1848"
    "pack[3]: phase": succeeded
    "pack[3]: values":
      bytes: "11115"
docs/guides/sweeps.md files.yaml:
  phase: succeeded
  facts:
    "pack: phase": succeeded
    "join: phase": succeeded
    "join: artifact all/all.gz": |
      1
      20
      300
    "pack[0]: phase": succeeded
    "pack[0]: artifact packed/sizes.txt.gz": |
      1
      20
      300
docs/guides/tools.md version.yaml:
  phase: succeeded
  facts:
    "show: phase": succeeded
    "show: log": |
      Python 3.13.0
docs/guides/tools.md:75:
  phase: succeeded
  facts:
    "show: phase": succeeded
docs/reference/expressions.md publish-main.yaml:
  phase: succeeded
  facts:
    "publish: phase": succeeded
    "publish: log": |
      publishing ebbb6a754cbbc0c15a33a7170b79ca3764955e0e
docs/reference/pipeline/commands.md sum.yaml:
  phase: succeeded
  facts:
    "sum: phase": succeeded
    "sum: log": |
      4950
docs/reference/pipeline/commands.md:428:
  phase: succeeded
  facts:
    "confirm: phase": succeeded
    "confirm: values":
      answer: approved
      by: ada
      at: TIME
      comment: ""
    "deploy: phase": succeeded
    "deploy: log": |
      approved by ada
docs/reference/pipeline/control-flow.md sizes.yaml:
  phase: succeeded
  facts:
    "plan: phase": succeeded
    "plan: values":
      sizes: '["small","large"]'
    "render: phase": succeeded
    "list: phase": succeeded
    "list: log": |
      small.png large.png
    "render[0]: phase": succeeded
    "render[0]: values":
      name: small.png
    "render[1]: phase": succeeded
    "render[1]: values":
      name: large.png
docs/reference/pipeline/control-flow.md disk-report.yaml:
  phase: succeeded
  facts:
    "report: phase": succeeded
    "report[0]: phase": succeeded
    "report[0]: log": |
      df -h .
docs/reference/pipeline/control-flow.md join-lanes.yaml:
  phase: succeeded
  facts:
    "join: phase": succeeded
    "join[0]: phase": succeeded
    "join[0]: artifact reads/007.fastq": |
      ACGT
      TTGA
    "join[1]: phase": succeeded
    "join[1]: artifact reads/SEPT2.fastq": |
      GGCC
docs/reference/pipeline/environment.md sorted.yaml:
  phase: succeeded
  facts:
    "greet: phase": succeeded
    "greet: log": |
      Hello from anser
docs/reference/pipeline/environment.md:68:
  phase: succeeded
  facts:
    "publish: phase": succeeded
    "publish: log": |
      npm publish
docs/reference/pipeline/files.md kept.yaml:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: artifact site/dist/built.txt": |
      TIME
docs/reference/pipeline/scheduling.md limits.yaml:
  phase: succeeded
  facts:
    "scan: phase": succeeded
    "scan: log": |
      scan
    "copy: phase": succeeded
    "copy: log": |
      copy
    "print: phase": succeeded
    "print: log": |
      print
docs/reference/pipeline/top-level.md transcode.yaml:
  phase: succeeded
  facts:
    "encode: phase": succeeded
docs/reference/pipeline/top-level.md depths.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count[0]: phase": succeeded
    "count[0]: log": |
      2 DIRECTORY/in/SKEIN_COLUMN_0/007.fq
    "count[1]: phase": skipped
docs/reference/pipeline/top-level.md checks.yaml:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "test: log": |
      make test
docs/start/concepts.md words.yaml:
  phase: succeeded
  facts:
    "write: phase": succeeded
    "write: artifact text/text.txt": |
      the quick brown fox
    "count: phase": succeeded
    "count: log": |
      4
docs/start/first-ten-minutes.md hello.yaml:
  phase: succeeded
  facts:
    "greet: phase": succeeded
    "greet: artifact greeting/greeting.txt": |
      Hello, world
    "shout: phase": succeeded
    "shout: artifact loud/loud.txt": |
      HELLO, WORLD
docs/troubleshooting.md encode.yaml:
  phase: succeeded
  facts:
    "encode: phase": succeeded
    "encode: log": |
      encoding
