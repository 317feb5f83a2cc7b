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
examples/build-test-deploy/pipeline.yaml:
  phase: succeeded
  facts:
    "Build: phase": succeeded
    "Build: artifact app/app/greet.sh": |
      echo "$(cat "$(dirname "$0")/greeting.txt"), $1!"
    "Build: artifact app/app/greeting.txt": |
      Hello
    "Test: phase": succeeded
    "Deploy: phase": succeeded
    "Deploy: log": |
      Deployed to /tmp/greeter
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
examples/four-modules/pipeline.ts:
  phase: succeeded
  facts:
    "FetchData: phase": succeeded
    "FetchData: values":
      data: Data fetched at TIME
    "FetchData: log": |
      📥 Fetching data from external source...
      ✓ Data fetched successfully: Data fetched at TIME
    "ValidateEnvironment: phase": succeeded
    "ValidateEnvironment: log": |
      🔍 Validating environment...
      ✓ Environment validation passed
    "ProcessData: phase": succeeded
    "ProcessData: values":
      result: Data fetched at TIME, processed
    "ProcessData: log": |
      ⚙️ Processing data: Data fetched at TIME
      ✓ Data processed successfully
    "PublishResults: phase": succeeded
    "PublishResults: values":
      published: Data fetched at TIME, processed
    "PublishResults: log": |
      📤 Publishing results
      ✓ Results published successfully
examples/four-modules/pipeline.yaml:
  phase: succeeded
  facts:
    "FetchData: phase": succeeded
    "FetchData: values":
      data: Data fetched at TIME
    "FetchData: log": |
      📥 Fetching data from external source...
      ✓ Data fetched successfully: Data fetched at TIME
    "ValidateEnvironment: phase": succeeded
    "ValidateEnvironment: log": |
      🔍 Validating environment...
      ✓ Environment validation passed
    "ProcessData: phase": succeeded
    "ProcessData: values":
      result: Data fetched at TIME, processed
    "ProcessData: log": |
      ⚙️ Processing data: Data fetched at TIME
      ✓ Data processed successfully
    "PublishResults: phase": succeeded
    "PublishResults: values":
      published: Data fetched at TIME, processed
    "PublishResults: log": |
      📤 Publishing results
      ✓ Results published successfully
examples/gpu/pipeline.yaml:
  phase: succeeded
  facts:
    "train: phase": succeeded
    "evaluate: phase": succeeded
    "evaluate: values":
      devices: 0,1
    "evaluate: log": |
      evaluating on GPUs 0,1
    "train[0]: phase": succeeded
    "train[0]: log": |
      training with rate 0.001 on GPU 0 OR 1
    "train[1]: phase": succeeded
    "train[1]: log": |
      training with rate 0.01 on GPU 0 OR 1
    "train[2]: phase": succeeded
    "train[2]: log": |
      training with rate 0.1 on GPU 0 OR 1
examples/primes/pipeline.yaml:
  phase: succeeded
  facts:
    "split: phase": succeeded
    "split: values":
      ranges:
        - start: 0
          end: 1250
        - start: 1250
          end: 2500
        - start: 2500
          end: 3750
        - start: 3750
          end: 5000
        - start: 5000
          end: 6250
        - start: 6250
          end: 7500
        - start: 7500
          end: 8750
        - start: 8750
          end: 10000
    "count: phase": succeeded
    "report: phase": succeeded
    "report: values":
      total: 1229
    "report: artifact report/report.txt": |
      1229 primes below 10000
    "count[0]: phase": succeeded
    "count[0]: values":
      primes: 204
    "count[1]: phase": succeeded
    "count[1]: values":
      primes: 163
    "count[2]: phase": succeeded
    "count[2]: values":
      primes: 155
    "count[3]: phase": succeeded
    "count[3]: values":
      primes: 147
    "count[4]: phase": succeeded
    "count[4]: values":
      primes: 143
    "count[5]: phase": succeeded
    "count[5]: values":
      primes: 138
    "count[6]: phase": succeeded
    "count[6]: values":
      primes: 141
    "count[7]: phase": succeeded
    "count[7]: values":
      primes: 138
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
examples/schedule/pipeline.yaml:
  phase: succeeded
  facts:
    "report: phase": succeeded
    "report: log": |
      Report for 
      df -h /
examples/story/pipeline.yaml:
  phase: succeeded
  facts:
    "generate: phase": succeeded
    "generate: values":
      startedAt: TIME
      finishedAt: TIME
      durationMs: 0
    "generate: artifact story/story.json": 901 bytes with digest 086958db64e6d969
    "analyse: phase": succeeded
    "analyse: values":
      startedAt: TIME
      finishedAt: TIME
      durationMs: 0
    "analyse: artifact analysis/analysis.json": |
      {
        "words": 133,
        "sentences": 12,
        "averageWordsPerSentence": 11.1,
        "keywords": [
          "dmitri",
          "glass",
          "opened",
          "smiled",
          "storm",
          "empty",
          "feared",
          "followed"
        ],
        "characters": [
          "Ada",
          "Dmitri"
        ],
        "moods": [
          0,
          1,
          0,
          1,
          0.5,
          0,
          -0.5,
          -1,
          -1,
          -0.5,
          -1,
          0
        ],
        "mood": "dark"
      }
    "hub: phase": succeeded
    "hub: values":
      startedAt: TIME
      finishedAt: TIME
      durationMs: 0
    "hub: artifact task/task.json": 1432 bytes with digest bba9d3017cd8cd92
    "image: phase": succeeded
    "image: values":
      startedAt: TIME
      finishedAt: TIME
      durationMs: 0
    "image: artifact part/image.json": |
      {
        "file": "picture.svg",
        "width": 640,
        "height": 360,
        "concept": "a dark landscape of 12 hills for \"Dmitri and the storm\""
      }
    "image: artifact picture/picture.svg": 1039 bytes with digest 93a8b6af593843ae
    "audio: phase": succeeded
    "audio: values":
      startedAt: TIME
      finishedAt: TIME
      durationMs: 0
    "audio: artifact part/audio.json": |
      {
        "file": "sound.wav",
        "sampleRate": 8000,
        "seconds": 3,
        "notes": 12
      }
    "audio: artifact sound/sound.wav": 48044 bytes with digest 358411d5d96b45fe
    "translation: phase": succeeded
    "translation: values":
      startedAt: TIME
      finishedAt: TIME
      durationMs: 0
    "translation: artifact part/translation.json": 780 bytes with digest 6edd8d5e14cb36b4
    "format: phase": succeeded
    "format: values":
      startedAt: TIME
      finishedAt: TIME
      durationMs: 0
    "format: artifact part/format.json": |
      {
        "file": "story.html",
        "lines": 11,
        "lineLengthMax": 72
      }
    "format: artifact page/story.html": 1029 bytes with digest fb1da1f213bf7d84
    "aggregate: phase": succeeded
    "aggregate: values":
      startedAt: TIME
      finishedAt: TIME
      durationMs: 0
    "aggregate: artifact document/story.json": 3114 bytes with digest 16eb1567a9a76214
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
examples/train/pipeline.ts:
  phase: succeeded
  facts:
    "preprocess: phase": succeeded
    "preprocess: values":
      rows: 160
      test: 40
    "preprocess: artifact shards/shard-1.bin": 1920 bytes with digest 6bd55665359eb4c5
    "preprocess: artifact shards/shard-2.bin": 1920 bytes with digest 4aedf501e86e9980
    "preprocess: artifact test/test.bin": 960 bytes with digest 40637718672f1af6
    "train-1-1: phase": succeeded
    "train-1-1: values":
      loss: 0.15352964706601274
    "train-1-1: log": |
      round 1, shard 1: 80 rows, loss 0.1535
    "train-1-1: artifact weights/weights.json": 1975 bytes with digest ede72280a0e04e4e
    "train-1-2: phase": succeeded
    "train-1-2: values":
      loss: 0.20101913636520985
    "train-1-2: log": |
      round 1, shard 2: 80 rows, loss 0.2010
    "train-1-2: artifact weights/weights.json": 1984 bytes with digest 3c671d80c48aae48
    "average-1: phase": succeeded
    "average-1: artifact weights/weights.json": 1973 bytes with digest f2fd380e8fb69068
    "train-2-1: phase": succeeded
    "train-2-1: values":
      loss: 0.040304874765006514
    "train-2-1: log": |
      round 2, shard 1: 80 rows, loss 0.0403
    "train-2-1: artifact weights/weights.json": 1970 bytes with digest 0b0b6204c52e4297
    "train-2-2: phase": succeeded
    "train-2-2: values":
      loss: 0.10349614856865585
    "train-2-2: log": |
      round 2, shard 2: 80 rows, loss 0.1035
    "train-2-2: artifact weights/weights.json": 1979 bytes with digest 3b5730644ac04f90
    "average-2: phase": succeeded
    "average-2: artifact weights/weights.json": 1976 bytes with digest aad5381abd5fc77a
    "evaluate: phase": succeeded
    "evaluate: values":
      accuracy: 0.9
    "evaluate: artifact report/report.json": |
      {
        "rows": 40,
        "right": 36,
        "accuracy": 0.9
      }
    "evaluate: artifact model/model.json": 1976 bytes with digest aad5381abd5fc77a
examples/transcode/pipeline.yaml:
  phase: succeeded
  facts:
    "split: phase": succeeded
    "split: values":
      frames: "4"
    "split: artifact parts/parts/00000.mkv": video mpeg4 128 96
    "split: artifact parts/parts/00001.mkv": video mpeg4 128 96
    "split: artifact sound/sound.mka": ""
    "encode: phase": succeeded
    "join: phase": succeeded
    "join: log": |
      ffprobe -v error -select_streams v:0 -count_packets -show_entries stream=codec_name,width,height,avg_frame_rate,nb_read_packets:format=duration -of json film.mp4
    "join: artifact film/film.mp4": video h264 1280 720
    "join: artifact probe/probe.json": |
      ffprobe -v error -select_streams v:0 -count_packets -show_entries stream=codec_name,width,height,avg_frame_rate,nb_read_packets:format=duration -of json film.mp4
    "encode[0]: phase": succeeded
    "encode[0]: artifact part/part.mp4": video h264 1280 720
    "encode[1]: phase": succeeded
    "encode[1]: artifact part/part.mp4": video h264 1280 720
examples/video-tree/pipeline.yaml:
  phase: succeeded
  facts:
    "encode: phase": succeeded
    "encode[0]: phase": succeeded
    "encode[0]: artifact video/out/day/clip.mp4": video h264 128 96
    "encode[1]: phase": skipped
README.md:29:
  phase: succeeded
  facts:
    "split: phase": succeeded
    "split: artifact parts/part-aa": 588895 bytes with digest b2bc7d3f8b652d2e
    "split: artifact parts/part-ab": 700000 bytes with digest 60797de0b969aee5
    "split: artifact parts/part-ac": 700000 bytes with digest fef7de83398f19f8
    "split: artifact parts/part-ad": 700000 bytes with digest 67a51b1e0e35b7d1
    "split: artifact parts/part-ae": 700000 bytes with digest 20b3e1037b8fe078
    "split: artifact parts/part-af": 700000 bytes with digest d7580a657f5a9963
    "split: artifact parts/part-ag": 700000 bytes with digest 84142898adc993ed
    "split: artifact parts/part-ah": 700000 bytes with digest 8e3b8ab6f381f2fa
    "split: artifact parts/part-ai": 700000 bytes with digest d36c3c5c093f0dba
    "split: artifact parts/part-aj": 700001 bytes with digest cc0f93102d7454a5
    "compress: phase": succeeded
    "join: phase": succeeded
    "join: artifact all/all.gz": 6888896 bytes with digest 90433fcbd9e16297
    "compress[0]: phase": succeeded
    "compress[0]: artifact packed/part.gz": 588895 bytes with digest b2bc7d3f8b652d2e
    "compress[1]: phase": succeeded
    "compress[1]: artifact packed/part.gz": 700000 bytes with digest 60797de0b969aee5
    "compress[2]: phase": succeeded
    "compress[2]: artifact packed/part.gz": 700000 bytes with digest fef7de83398f19f8
    "compress[3]: phase": succeeded
    "compress[3]: artifact packed/part.gz": 700000 bytes with digest 67a51b1e0e35b7d1
    "compress[4]: phase": succeeded
    "compress[4]: artifact packed/part.gz": 700000 bytes with digest 20b3e1037b8fe078
    "compress[5]: phase": succeeded
    "compress[5]: artifact packed/part.gz": 700000 bytes with digest d7580a657f5a9963
    "compress[6]: phase": succeeded
    "compress[6]: artifact packed/part.gz": 700000 bytes with digest 84142898adc993ed
    "compress[7]: phase": succeeded
    "compress[7]: artifact packed/part.gz": 700000 bytes with digest 8e3b8ab6f381f2fa
    "compress[8]: phase": succeeded
    "compress[8]: artifact packed/part.gz": 700000 bytes with digest d36c3c5c093f0dba
    "compress[9]: phase": succeeded
    "compress[9]: artifact packed/part.gz": 700001 bytes with digest cc0f93102d7454a5
docs/automation/approvals.md:5:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: log": |
      building 1.0
    "confirm: phase": succeeded
    "confirm: values":
      answer: approved
      by: http.token@anser
      at: TIME
      comment: ""
    "deploy: phase": succeeded
    "deploy: log": |
      approved by http.token@anser
    "report: phase": skipped
docs/automation/files.md count.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count: log": |
      text.txt has 7 words
docs/automation/notifications.md:36:
  phase: succeeded
  facts:
    "dump: phase": succeeded
    "dump: log": |
      dumping
docs/automation/secrets.md:14:
  phase: succeeded
  facts:
    "upload: phase": succeeded
    "upload: log": |
      uploading with ***
docs/automation/secrets.md publish-token.yaml:
  phase: succeeded
  facts:
    "publish: phase": succeeded
    "publish: log": |
      npm publish
docs/automation/triggers.md:5:
  phase: succeeded
  facts:
    "report: phase": succeeded
    "report: log": |
      Report for 
      df -h /
docs/automation/webhooks.md greet.yaml:
  phase: succeeded
  facts:
    "hello: phase": succeeded
    "hello: log": |
      Hello, Ada
      the quick fox and the lazy dog
docs/getting-started/quick-start.md pipeline.yaml:
  phase: succeeded
  facts:
    "greet: phase": succeeded
    "greet: artifact greeting/greeting.txt": |
      Hello, world
    "shout: phase": succeeded
    "shout: artifact loud/loud.txt": |
      HELLO, WORLD
docs/operations/compatible-apis.md:69:
  phase: succeeded
  facts:
    "encode: phase": succeeded
    "encode: log": |
      Encoding 60 seconds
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
docs/pipelines/basics.md hello.yaml:
  phase: succeeded
  facts:
    "fetch: phase": succeeded
    "fetch: values":
      size: "3"
    "greet: phase": succeeded
    "greet: log": |
      hello, 3 bytes
docs/pipelines/basics.md wrong.yaml:
  phase: refused
  facts:
    exit code: 2
docs/pipelines/caching.md deps.yaml:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: log": |
      100000 deps/numbers
docs/pipelines/conditions.md release.yaml:
  phase: failed
  facts:
    "build: phase": succeeded
    "build: values":
      version: "7"
    "test: phase": failed
    "test: log": |
      testing
    "upload: phase": skipped
    "cleanup: phase": succeeded
    "cleanup: log": |
      test: failure, upload: skipped
docs/pipelines/environment.md sizes.yaml:
  phase: succeeded
  facts:
    "list: phase": succeeded
    "list: log": |
      sizes.txt
    "sum: phase": succeeded
    "sum: log": |
      total 321 kB
docs/pipelines/environment.md own-home.yaml:
  phase: succeeded
  facts:
    "configure: phase": succeeded
docs/pipelines/environment.md pack.yaml:
  phase: succeeded
  facts:
    "pack: phase": succeeded
docs/pipelines/expressions.md publish-main.yaml:
  phase: succeeded
  facts:
    "publish: phase": succeeded
    "publish: log": |
      publishing 0edb7c61fb64e3bf6d16caa50a315742fab1be14
docs/pipelines/gpus.md gpus.yaml:
  phase: succeeded
  facts:
    "train: phase": succeeded
    "train: log": |
      python3 train.py
    "finetune: phase": succeeded
    "finetune: log": |
      torchrun --nproc-per-node 2 finetune.py
docs/pipelines/import.md unfinished.yaml:
  phase: failed
  facts:
    "sign: phase": failed
    "sign: log": |
      todo: line 12: the action `acme/sign` is not supported: write its command as a step
      This module needs your attention. Edit it in the pipeline file, then delete its `todo`.
    "publish: phase": skipped
docs/pipelines/matrix.md tree.yaml:
  phase: succeeded
  facts:
    "encode: phase": succeeded
    "encode[0]: phase": succeeded
    "encode[0]: artifact video/out/day/clip.mp4": video h264 128 96
    "encode[1]: phase": skipped
docs/pipelines/parameters.md transcode.yaml:
  phase: succeeded
  facts:
    "encode: phase": succeeded
docs/pipelines/parameters.md release-branch.yaml:
  phase: succeeded
  facts:
    "release: phase": succeeded
    "release: log": |
      releasing
docs/pipelines/parameters.md branch-or-tag.yaml:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: log": |
      building snapshot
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
docs/pipelines/resources.md where.yaml:
  phase: succeeded
  facts:
    "train: phase": succeeded
    "train: log": |
      python3 -m trainer
docs/pipelines/resources.md affinity.yaml:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: log": |
      make
    "test: phase": succeeded
    "test: log": |
      make test
docs/pipelines/retries.md record.yaml:
  phase: succeeded
  facts:
    "record: phase": succeeded
docs/pipelines/sandbox.md sandboxed.yaml:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: artifact result/result.txt": |
      built
docs/pipelines/steps.md stepped.yaml:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: values":
      version: 1.4.0
    "build: log": |
      packaging 1.4.0
    "publish: phase": succeeded
    "publish: log": |
      publishing 1.4.0
docs/pipelines/typescript.md functions.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count: values":
      words: 8
    "count: log": |
      read 31 characters
    "report: phase": succeeded
    "report: artifact report/report.json": '{"title":"Report","words":8}'
docs/pipelines/typescript.md typo.yaml:
  phase: refused
  facts:
    exit code: 2
docs/pipelines/typescript.md tests.ts:
  phase: succeeded
  facts:
    "test-22: phase": succeeded
    "test-22: log": |
      npx -y node@22 --test
    "test-24: phase": succeeded
    "test-24: log": |
      npx -y node@24 --test
    "publish: phase": succeeded
    "publish: log": |
      npm publish
