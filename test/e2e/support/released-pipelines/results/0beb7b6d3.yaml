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
    "test: artifact answer/answer": |
      (2 3 5 7 11 13 17 19 23 29 31 37 41 43 47 53 59)
      277050
      524
    "test: artifact program/lisp": compiled code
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
    "format: artifact page/story.html": 1029 bytes with digest fb1da1f213bf7d84
    "format: artifact part/format.json": |
      {
        "file": "story.html",
        "lines": 11,
        "lineLengthMax": 72
      }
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
    "evaluate: artifact model/model.json": 1976 bytes with digest aad5381abd5fc77a
    "evaluate: artifact report/report.json": |
      {
        "rows": 40,
        "right": 36,
        "accuracy": 0.9
      }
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
README.md:44:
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
docs/cluster/docker.md sort.yaml:
  phase: succeeded
  facts:
    "sort: phase": succeeded
    "sort: artifact sorted/sorted.txt": |
      Anna
      Ben
      Carla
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
docs/guides/python.md:98:
  phase: succeeded
  facts:
    "fit: phase": succeeded
    "fit: log": |
      python3 fit.py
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
docs/reference/built-in-variables.md:7:
  phase: succeeded
  facts:
    "greet: phase": succeeded
    "greet: log": |
      attempt 1 on anser
docs/reference/expressions.md values.yaml:
  phase: succeeded
  facts:
    "measure: phase": succeeded
    "measure: values":
      width: "320"
      sizes: "[1, 2]"
      text: |-
        two
        lines
    "use: phase": succeeded
    "use: log": |
      320, 2
docs/reference/expressions.md publish-main.yaml:
  phase: succeeded
  facts:
    "publish: phase": succeeded
    "publish: log": |
      publishing ebbb6a754cbbc0c15a33a7170b79ca3764955e0e
docs/reference/options.md:458:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: log": |
      make
docs/reference/pipeline/README.md:34:
  phase: succeeded
  facts:
    "check: phase": succeeded
docs/reference/pipeline/commands.md:31:
  phase: succeeded
  facts:
    "pack: phase": succeeded
docs/reference/pipeline/commands.md:61:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: values":
      version: 1.4.0
    "build: log": |
      packaging 1.4.0
docs/reference/pipeline/commands.md:96:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "test: log": |
      make test
docs/reference/pipeline/commands.md:117:
  phase: succeeded
  facts:
    "test: phase": succeeded
docs/reference/pipeline/commands.md:131:
  phase: succeeded
  facts:
    "sum: phase": succeeded
    "sum: log": |
      4950
docs/reference/pipeline/commands.md:218:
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
docs/reference/pipeline/commands.md:274:
  phase: failed
  facts:
    "sign: phase": failed
    "sign: log": |
      todo: line 12: the action acme/sign is not supported
      This module needs your attention. Edit it in the pipeline file, then delete its `todo`.
docs/reference/pipeline/control-flow.md:35:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "test: log": |
      make test
    "upload: phase": skipped
docs/reference/pipeline/control-flow.md:51:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "test: log": |
      make test
    "cleanup: phase": succeeded
    "cleanup: log": |
      test ended with success
docs/reference/pipeline/control-flow.md:75:
  phase: succeeded
  facts:
    "plan: phase": succeeded
    "plan: values":
      sizes: '["small","large"]'
    "render: phase": succeeded
    "render[0]: phase": succeeded
    "render[0]: log": |
      rendering small
    "render[1]: phase": succeeded
    "render[1]: log": |
      rendering large
docs/reference/pipeline/control-flow.md:97:
  phase: succeeded
  facts:
    "write: phase": succeeded
    "join: phase": succeeded
    "join: log": |
      a
      b
      c
    "write[0]: phase": succeeded
    "write[0]: artifact part/part.txt": |
      a
    "write[1]: phase": succeeded
    "write[1]: artifact part/part.txt": |
      b
    "write[2]: phase": succeeded
    "write[2]: artifact part/part.txt": |
      c
docs/reference/pipeline/control-flow.md tree.yaml:
  phase: succeeded
  facts:
    "encode: phase": succeeded
    "encode[0]: phase": succeeded
    "encode[0]: artifact video/clip.mp4": video h264 128 96
    "encode[1]: phase": skipped
docs/reference/pipeline/control-flow.md sample-stages.yaml:
  phase: succeeded
  facts:
    "trim: phase": succeeded
    "align: phase": succeeded
    "trim[0]: phase": succeeded
    "trim[0]: values":
      length: "90"
    "trim[1]: phase": succeeded
    "trim[1]: values":
      length: "90"
    "align[0]: phase": succeeded
    "align[0]: log": |
      007 has 90
    "align[1]: phase": succeeded
    "align[1]: log": |
      SEPT2 has 90
docs/reference/pipeline/control-flow.md:153:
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
    "join[1]: phase": succeeded
docs/reference/pipeline/control-flow.md:201:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "test[0]: phase": succeeded
    "test[0]: log": |
      3.9 with sqlite
    "test[1]: phase": succeeded
    "test[1]: log": |
      3.10 with sqlite
    "test[2]: phase": succeeded
    "test[2]: log": |
      3.10 with postgres
    "test[3]: phase": succeeded
    "test[3]: log": |
      3.13 with sqlite
    "test[4]: phase": succeeded
    "test[4]: log": |
      3.13 with postgres
docs/reference/pipeline/control-flow.md:242:
  phase: succeeded
  facts:
    "backup: phase": succeeded
    "backup[0]: phase": succeeded
    "backup[0]: log": |
      backup
docs/reference/pipeline/environment.md:13:
  phase: succeeded
  facts:
    "greet: phase": succeeded
    "greet: log": |
      Hello from anser
docs/reference/pipeline/environment.md:38:
  phase: succeeded
  facts:
    "publish: phase": succeeded
    "publish: log": |
      npm publish
docs/reference/pipeline/environment.md:145:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "test: log": |
      <!DOCTYPE HTML>
      <html lang="en">
      <head>
      <meta charset="utf-8">
      <title>Directory listing for /</title>
      </head>
      <body>
      <h1>Directory listing for /</h1>
      <hr>
      <ul>
      </ul>
      <hr>
      </body>
      </html>
docs/reference/pipeline/environment.md:264:
  phase: succeeded
  facts:
    "configure: phase": succeeded
docs/reference/pipeline/environment.md:292:
  phase: succeeded
  facts:
    "lint: phase": succeeded
    "lint: log": |
      npm install -g prettier
docs/reference/pipeline/environment.md:309:
  phase: succeeded
  facts:
    "where: phase": succeeded
    "where: log": |
      /skein/work
docs/reference/pipeline/failures.md:29:
  phase: succeeded
  facts:
    "record: phase": succeeded
docs/reference/pipeline/failures.md:61:
  phase: succeeded
  facts:
    "download: phase": succeeded
    "download: log": "  % Total    % Received % Xferd  Average Speed   Time    Time     Time  Current

      \                                 Dload  Upload   Total   Spent    Left  Speed

      \r  0     0    0     0    0     0      0      0 --:--:-- --:--:-- --:--:--     0\r  0     0    0     0    0     0      0      0 --:--:-- --:--:-- --:--:--     0\n"
    "train: phase": succeeded
    "train: log": |
      java -Xmx4294967296 -jar /opt/train.jar
docs/reference/pipeline/failures.md:86:
  phase: succeeded
  facts:
    "charge: phase": succeeded
    "charge: log": "  % Total    % Received % Xferd  Average Speed   Time    Time     Time  Current

      \                                 Dload  Upload   Total   Spent    Left  Speed

      \r  0     0    0     0    0     0      0      0 --:--:-- --:--:-- --:--:--     0\r  0     0    0     0    0     0      0      0 --:--:-- --:--:-- --:--:--     0\n"
docs/reference/pipeline/failures.md:106:
  phase: succeeded
  facts:
    "shrink: phase": failed
    "report: phase": succeeded
    "report: log": |
      broken.jpg: exit code 1
    "shrink[0]: phase": succeeded
    "shrink[1]: phase": failed
docs/reference/pipeline/failures.md:127:
  phase: succeeded
  facts:
    "check: phase": failed
    "publish: phase": succeeded
    "publish: log": |
      harbour lake
    "check[0]: phase": succeeded
    "check[0]: values":
      name: harbour
    "check[1]: phase": failed
    "check[1]: values":
      name: broken
    "check[2]: phase": succeeded
    "check[2]: values":
      name: lake
docs/reference/pipeline/failures.md:147:
  phase: succeeded
  facts:
    "test: phase": succeeded
    "merge: phase": succeeded
    "merge: log": |
      make unit
      make browser
    "test[0]: phase": succeeded
    "test[0]: artifact report/report.txt": |
      make unit
    "test[1]: phase": succeeded
    "test[1]: artifact report/report.txt": |
      make browser
docs/reference/pipeline/files.md:31:
  phase: succeeded
  facts:
    "split: phase": succeeded
    "split: artifact parts/parts/aa": 892 bytes with digest 8545afdd83c11ab6
    "split: artifact parts/parts/ab": 1000 bytes with digest 9c472b8af0fe011d
    "split: artifact parts/parts/ac": 1000 bytes with digest 6fb9f08a6da44e6b
    "split: artifact parts/parts/ad": 1001 bytes with digest 43b2d438db1d00b1
    "count: phase": succeeded
    "count: log": |
      1000
docs/reference/pipeline/files.md:52:
  phase: succeeded
  facts:
    "align: phase": succeeded
    "align: log": |
      skein: the files in $REF are symlinks to a share, which some tools skip. Use `find -L`, `tar -h`, `rsync -L` or `grep -R`
      >chr1
docs/reference/pipeline/files.md:89:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: artifact site/dist/built.txt": |
      TIME
docs/reference/pipeline/files.md:125:
  phase: succeeded
  facts:
    "list: phase": succeeded
    "list: artifact sheet/sheet.csv": |
      sample,depth
      007,30
    "report: phase": succeeded
    "report[0]: phase": succeeded
    "report[0]: log": |
      007
docs/reference/pipeline/files.md:161:
  phase: succeeded
  facts:
    "render: phase": succeeded
    "render: artifact frames/frames/1.png": ""
    "render: artifact frames/frames/2.png": ""
    "render: artifact frames/frames/3.png": ""
    "publish render: phase": succeeded
    "publish render: log": |
      Published 3 files to share:lab/frames; 0 up to date
docs/reference/pipeline/files.md:178:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "publish count: phase": succeeded
    "publish count: log": |
      Published 2 files to share:lab/results; 0 up to date
    "count[0]: phase": succeeded
    "count[0]: artifact counts/liver.txt": |
      42
    "count[1]: phase": succeeded
    "count[1]: artifact counts/lung.txt": |
      42
docs/reference/pipeline/files.md:233:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: log": |
      npm ci --cache .npm
docs/reference/pipeline/files.md:259:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: log": |
      mkdir -p build && cp text.txt build/app
docs/reference/pipeline/scheduling.md:26:
  phase: succeeded
  facts:
    "train: phase": succeeded
    "train: log": |
      python3 -m trainer
docs/reference/pipeline/scheduling.md:45:
  phase: succeeded
  facts:
    "train: phase": succeeded
    "train: log": |
      0,1
docs/reference/pipeline/scheduling.md:96:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: log": |
      make
    "test: phase": succeeded
    "test: log": |
      make test
docs/reference/pipeline/scheduling.md:150:
  phase: succeeded
  facts:
    "scan: phase": succeeded
    "scan: log": |
      scan
    "print: phase": succeeded
    "print: log": |
      print
docs/reference/pipeline/scheduling.md:168:
  phase: succeeded
  facts:
    "render: phase": succeeded
    "render: log": |
      render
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
docs/reference/pipeline/top-level.md:212:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: log": |
      mkdir -p build && cp text.txt build/app
    "report: phase": succeeded
    "report: log": |
      TIME
docs/reference/pipeline/top-level.md:283:
  phase: succeeded
  facts:
    "fetch: phase": succeeded
    "fetch: log": |
      fetch
    "report: phase": succeeded
    "report: log": |
      report
docs/reference/pipeline/top-level.md:322:
  phase: succeeded
  facts:
    "load-a: phase": succeeded
    "load-a: log": |
      load a
    "load-b: phase": succeeded
    "load-b: log": |
      load b
    "clean: phase": succeeded
    "clean: log": |
      clean
docs/reference/pipeline/top-level.md sample-lines.yaml:
  phase: succeeded
  facts:
    "trim: phase": succeeded
    "align: phase": succeeded
    "trim[0]: phase": succeeded
    "trim[1]: phase": succeeded
    "align[0]: phase": succeeded
    "align[1]: phase": succeeded
docs/reference/reusable-pipelines.md archive.yaml:
  phase: succeeded
  facts:
    "pack: phase": succeeded
    "pack: artifact archive/files.tgz": |
      ./
      ./sizes.txt
      1
      20
      300
docs/reference/reusable-pipelines.md:20:
  phase: succeeded
  facts:
    "build: phase": succeeded
    "build: artifact pages/index.html": |
      hello
    "site/pack: phase": succeeded
    "site/pack: artifact archive/files.tgz": |
      ./
      ./index.html
      hello
docs/reference/typescript-functions.md functions.yaml:
  phase: succeeded
  facts:
    "count: phase": succeeded
    "count: values":
      words: 8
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
