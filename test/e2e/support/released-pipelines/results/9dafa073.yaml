examples/audit/pipeline.ts:
  phase: succeeded
  facts:
    "audit:left: phase": succeeded
    "audit:left: values":
      name: left
      version: 1.0.0
      licence: MIT
      files: 2
      bytes: 72
      lines: 1
    "audit:left: log": |
      left: 2 files, 72 bytes, 1 lines, MIT
    "audit:right: phase": succeeded
    "audit:right: values":
      name: right
      version: 1.0.0
      licence: MIT
      files: 2
      bytes: 74
      lines: 1
    "audit:right: log": |
      right: 2 files, 74 bytes, 1 lines, MIT
    "collect:1: phase": succeeded
    "collect:1: values":
      rows0:
        - - left
          - 1.0.0
          - MIT
          - 2
          - 72
          - 1
        - - right
          - 1.0.0
          - MIT
          - 2
          - 74
          - 1
    "report: phase": succeeded
    "report: values":
      report: /tmp/samples/0/project/audit-report.md
      packages: 2
      bytes: 146
    "report: log": |
      report on 2 packages: /tmp/samples/0/project/audit-report.md
examples/build/pipeline.ts:
  phase: succeeded
  facts:
    "compile-arithmetic: phase": succeeded
    "compile-arithmetic: artifact object/arithmetic.o": compiled code
    "compile-evaluate: phase": succeeded
    "compile-evaluate: artifact object/evaluate.o": compiled code
    "compile-fail: phase": succeeded
    "compile-fail: artifact object/fail.o": compiled code
    "compile-lists: phase": succeeded
    "compile-lists: artifact object/lists.o": compiled code
    "compile-main: phase": succeeded
    "compile-main: artifact object/main.o": compiled code
    "compile-printer: phase": succeeded
    "compile-printer: artifact object/printer.o": compiled code
    "compile-reader: phase": succeeded
    "compile-reader: artifact object/reader.o": compiled code
    "compile-scope: phase": succeeded
    "compile-scope: artifact object/scope.o": compiled code
    "compile-symbols: phase": succeeded
    "compile-symbols: artifact object/symbols.o": compiled code
    "compile-value: phase": succeeded
    "compile-value: artifact object/value.o": compiled code
    "link: phase": succeeded
    "link: artifact program/lisp": compiled code
    "serial: phase": succeeded
    "serial: artifact program/lisp": compiled code
    "test: phase": succeeded
    "test: values":
      sha256: DIGEST OF COMPILED CODE
    "test: log": |
      (2 3 5 7 11 13 17 19 23 29 31 37 41 43 47 53 59)
      277050
      524
    "test: artifact program/lisp": compiled code
    "test: artifact answer/answer": |
      (2 3 5 7 11 13 17 19 23 29 31 37 41 43 47 53 59)
      277050
      524
examples/python/pipeline.yaml:
  phase: succeeded
  facts:
    "generate: phase": succeeded
    "generate: artifact points/points.json": 1690 bytes with digest 44a54b09c61ba16b
    "train: phase": succeeded
    "report: phase": succeeded
    "report: values":
      slope: 2
    "report: artifact report/report.txt": |
      The slope is 2.0.
    "train[0]: phase": succeeded
    "train[0]: values":
      slope: 0.0666714
      loss: 3.70104
    "train[0]: log": |
      rate 0.0001: loss 3.7010
    "train[1]: phase": succeeded
    "train[1]: values":
      slope: 1.22524
      loss: 0.0499805
    "train[1]: log": |
      rate 0.01: loss 0.0500
    "train[2]: phase": succeeded
    "train[2]: values":
      slope: 1.99384
      loss: 0.0000850605
    "train[2]: log": |
      rate 0.5: loss 0.0001
examples/redis-counter/pipeline.yaml:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "test: phase": succeeded
    "build[0]: phase": succeeded
    "build[0]: log": |
      cc -Wall -Wextra -O0 -c src/main.c -o build/main.o
      cc -Wall -Wextra -O0 -c src/redis.c -o build/redis.o
      cc -o build/counter build/main.o build/redis.o
    "build[0]: artifact program/counter-O0": compiled code
    "build[1]: phase": succeeded
    "build[1]: log": |
      cc -Wall -Wextra -O2 -c src/main.c -o build/main.o
      cc -Wall -Wextra -O2 -c src/redis.c -o build/redis.o
      cc -o build/counter build/main.o build/redis.o
    "build[1]: artifact program/counter-O2": compiled code
    "test[0]: phase": succeeded
    "test[0]: log": |
      visits is now 1
      visits is now 2
    "test[1]: phase": succeeded
    "test[1]: log": |
      visits is now 1
      visits is now 2
examples/sweep/pipeline.yaml:
  phase: succeeded
  facts:
    "fit: phase": succeeded
    "fit[0]: phase": succeeded
    "fit[0]: values":
      slope: "0.2129"
      intercept: "0.3659"
      loss: "5.518712"
    "fit[1]: phase": succeeded
    "fit[1]: values":
      slope: "1.5630"
      intercept: "1.7348"
      loss: "0.827536"
    "fit[2]: phase": succeeded
    "fit[2]: values":
      slope: "1.5993"
      intercept: "1.7853"
      loss: "0.765541"
    "fit[3]: phase": succeeded
    "fit[3]: values":
      slope: "2.9985"
      intercept: "2.0000"
      loss: "0.000001"
examples/video-tree/pipeline.yaml:
  phase: succeeded
  facts:
    "encode: phase": succeeded
    "encode[0]: phase": succeeded
    "encode[0]: artifact video/out/day/clip.mp4": video h264 128 96
    "encode[1]: phase": skipped
README.md:31:
  phase: succeeded
  facts:
    "split: phase": succeeded
    "split: artifact parts/part-aa": 288894 bytes with digest 44969d026ed4164d
    "split: artifact parts/part-ab": 300001 bytes with digest 0205190bad6b9cd8
    "split: artifact parts/part-ac": 350000 bytes with digest 914abe0e569818bf
    "split: artifact parts/part-ad": 350000 bytes with digest 395f46c0d467b6a1
    "split: artifact parts/part-ae": 350000 bytes with digest bcd1af004250fb2c
    "split: artifact parts/part-af": 350000 bytes with digest 0e2dd745acbb5a2f
    "split: artifact parts/part-ag": 350000 bytes with digest 864884f2e95c29dc
    "split: artifact parts/part-ah": 350000 bytes with digest 706867b6398008ad
    "split: artifact parts/part-ai": 350000 bytes with digest 9e578f008e025558
    "split: artifact parts/part-aj": 350000 bytes with digest ca64d2741c8ac259
    "compress: phase": succeeded
    "join: phase": succeeded
    "join: artifact all/all.gz": 3388895 bytes with digest 18c68655ed84064b
    "compress[0]: phase": succeeded
    "compress[0]: artifact packed/part.gz": 288894 bytes with digest 44969d026ed4164d
    "compress[1]: phase": succeeded
    "compress[1]: artifact packed/part.gz": 300001 bytes with digest 0205190bad6b9cd8
    "compress[2]: phase": succeeded
    "compress[2]: artifact packed/part.gz": 350000 bytes with digest 914abe0e569818bf
    "compress[3]: phase": succeeded
    "compress[3]: artifact packed/part.gz": 350000 bytes with digest 395f46c0d467b6a1
    "compress[4]: phase": succeeded
    "compress[4]: artifact packed/part.gz": 350000 bytes with digest bcd1af004250fb2c
    "compress[5]: phase": succeeded
    "compress[5]: artifact packed/part.gz": 350000 bytes with digest 0e2dd745acbb5a2f
    "compress[6]: phase": succeeded
    "compress[6]: artifact packed/part.gz": 350000 bytes with digest 864884f2e95c29dc
    "compress[7]: phase": succeeded
    "compress[7]: artifact packed/part.gz": 350000 bytes with digest 706867b6398008ad
    "compress[8]: phase": succeeded
    "compress[8]: artifact packed/part.gz": 350000 bytes with digest 9e578f008e025558
    "compress[9]: phase": succeeded
    "compress[9]: artifact packed/part.gz": 350000 bytes with digest ca64d2741c8ac259
docs/automation/approvals.md deploy.yaml:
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
docs/automation/cron.md:9:
  phase: succeeded
  facts:
    "backup: phase": succeeded
    "backup: log": |
      backup
docs/automation/files.md count.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count: log": |
      text.txt has 7 words
docs/automation/repositories.md skein.yaml:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "test: log": |
      test -s text.txt
    "release: phase": skipped
docs/operations/monitoring.md:99:
  phase: succeeded
  facts:
    "dump: phase": succeeded
    "dump: log": |
      dumping
docs/operations/retention.md:24:
  phase: succeeded
  facts:
    "send: phase": succeeded
    "send: log": |
      sent
docs/pipelines/artifacts.md lines.yaml:
  phase: succeeded
  facts:
    "split: phase": succeeded
    "split: artifact parts/parts/aa": 892 bytes with digest 8545afdd83c11ab6
    "split: artifact parts/parts/ab": 1000 bytes with digest 9c472b8af0fe011d
    "split: artifact parts/parts/ac": 1000 bytes with digest 6fb9f08a6da44e6b
    "split: artifact parts/parts/ad": 1001 bytes with digest 43b2d438db1d00b1
    "count: phase": succeeded
    "count: artifact lines/lines": |
      1000
docs/pipelines/commits.md skein.yaml:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "test: log": |
      test -s text.txt
docs/pipelines/conditions.md checked.yaml:
  phase: succeeded
  facts:
    "check: phase": failed
    "publish: phase": succeeded
    "publish: log": |
      harbour and lake
    "check[0]: phase": succeeded
    "check[0]: values":
      name: harbour
    "check[1]: phase": failed
    "check[1]: values":
      name: broken
    "check[2]: phase": succeeded
    "check[2]: values":
      name: lake
docs/pipelines/every-node.md disk-report.yaml:
  phase: succeeded
  facts:
    "report: phase": succeeded
    "report[0]: phase": succeeded
    "report[0]: log": |
      df -h .
docs/pipelines/matrix.md parts.yaml:
  phase: succeeded
  facts:
    "split: phase": succeeded
    "split: values":
      sizes: '["small","large"]'
    "split: artifact parts/out/part-00": 892 bytes with digest 8545afdd83c11ab6
    "split: artifact parts/out/part-01": 1000 bytes with digest 9c472b8af0fe011d
    "split: artifact parts/out/part-02": 1000 bytes with digest 6fb9f08a6da44e6b
    "split: artifact parts/out/part-03": 1001 bytes with digest 43b2d438db1d00b1
    "count: phase": succeeded
    "render: phase": succeeded
    "join: phase": succeeded
    "join: artifact all/all.txt": 3893 bytes with digest 9ba1f34e31e1f47e
    "count[0]: phase": succeeded
    "count[0]: values":
      words: "250"
    "count[0]: artifact sorted/sorted.txt": 892 bytes with digest cdd4c8f1313bf767
    "count[1]: phase": succeeded
    "count[1]: values":
      words: "250"
    "count[1]: artifact sorted/sorted.txt": 1000 bytes with digest 9c472b8af0fe011d
    "count[2]: phase": succeeded
    "count[2]: values":
      words: "250"
    "count[2]: artifact sorted/sorted.txt": 1000 bytes with digest 6fb9f08a6da44e6b
    "count[3]: phase": succeeded
    "count[3]: values":
      words: "250"
    "count[3]: artifact sorted/sorted.txt": 1001 bytes with digest d0a487df4f13707b
    "render[0]: phase": succeeded
    "render[0]: log": |
      rendering small
    "render[1]: phase": succeeded
    "render[1]: log": |
      rendering large
docs/pipelines/parameters.md words.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count: values":
      words: "7"
    "count: log": |
      text.txt has 31 bytes
docs/pipelines/publishing.md publish-counts.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "publish count: phase": succeeded
    "publish count: log": |
      Published 2 files to share:lab/results/first; 0 up to date
    "count[0]: phase": succeeded
    "count[0]: artifact counts/liver.txt": |
      42
    "count[1]: phase": succeeded
    "count[1]: artifact counts/lung.txt": |
      42
docs/pipelines/python.md word-count.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count: values":
      words: 7
    "count: log": |
      read 31 characters
    "report: phase": succeeded
    "report: artifact report/report.txt": |
      Report: 7 words
docs/pipelines/retries.md record.yaml:
  phase: succeeded
  facts:
    "record: phase": succeeded
docs/pipelines/shares.md shared-reads.yaml:
  phase: succeeded
  facts:
    "align: phase": succeeded
    "align[0]: phase": succeeded
    "align[0]: artifact result/007.sam": |
      >chr1
      ACGT
      TTGA
    "align[1]: phase": succeeded
    "align[1]: artifact result/sept2.sam": |
      >chr1
      GGCC
docs/pipelines/steps.md summary.yaml:
  phase: succeeded
  facts:
    "test: phase": succeeded
docs/pipelines/tables.md sample-lines.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count[0]: phase": succeeded
    "count[0]: values":
      lines: "2"
    "count[1]: phase": skipped
docs/pipelines/tables.md sample-stages.yaml:
  phase: succeeded
  facts:
    "trim: phase": succeeded
    "align: phase": succeeded
    "trim[0]: phase": succeeded
    "trim[0]: artifact reads/007.fq": |
      ACGT
      TTGA
    "trim[1]: phase": succeeded
    "trim[1]: artifact reads/SEPT2.fq": |
      GGCC
    "align[0]: phase": succeeded
    "align[0]: artifact result/007.sam": |
      ACGT
      TTGA
    "align[1]: phase": succeeded
    "align[1]: artifact result/SEPT2.sam": |
      GGCC
docs/pipelines/tables.md written-table.yaml:
  phase: succeeded
  facts:
    "list: phase": succeeded
    "list: artifact sheet/sheet.csv": |
      sample,depth
      007,30
    "report: phase": succeeded
    "report[0]: phase": succeeded
    "report[0]: log": |
      007 has depth 30
