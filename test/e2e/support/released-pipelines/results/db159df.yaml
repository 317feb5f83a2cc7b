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
docs/functions.md tests.ts:
  phase: succeeded
  facts:
    "test-22: phase": succeeded
    "test-22: log": |
      git clone --depth 1 http://127.0.0.1:8099/app.git .
      npx -y node@22 --test
    "test-24: phase": succeeded
    "test-24: log": |
      git clone --depth 1 http://127.0.0.1:8099/app.git .
      npx -y node@24 --test
    "publish: phase": succeeded
    "publish: log": |
      git clone --depth 1 http://127.0.0.1:8099/app.git .
      npm publish
docs/pipelines.md build.yaml:
  phase: succeeded
  facts:
    "lint: phase": succeeded
    "lint: log": |
      ./Makefile
      ./build.yaml
      ./data/sizes.txt
      ./greet.sh
      ./lint.sh
      ./sizes.env
      ./text.txt
      ./web/package.json
    "build: phase": succeeded
    "build: log": |
      mkdir -p build && cp text.txt build/app
    "build: artifact program/app": |
      the quick fox and the lazy dog
    "site: phase": succeeded
    "site: log": |
      npm ci
      npm run build
    "site: artifact site/dist/package.json": |
      {}
    "report: phase": succeeded
    "report: log": |
      TIME
docs/pipelines.md forgotten.yaml:
  phase: refused
  facts:
    exit code: 2
docs/pipelines.md values.yaml:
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
docs/pipelines.md where.yaml:
  phase: succeeded
  facts:
    "train: phase": succeeded
    "train: log": |
      python3 -m trainer
docs/pipelines.md publish.yaml:
  phase: succeeded
  facts:
    "publish: phase": succeeded
    "publish: log": |
      publish --key KEY
docs/pipelines.md parts.yaml:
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
docs/pipelines.md cache.yaml:
  phase: succeeded
  facts:
    "fetch: phase": succeeded
    "fetch: artifact numbers/numbers": 588895 bytes with digest b2bc7d3f8b652d2e
    "pack: phase": succeeded
    "pack: artifact packed/numbers.gz": 588895 bytes with digest b2bc7d3f8b652d2e
docs/planning.md film.yaml:
  phase: succeeded
  facts:
    "split: phase": succeeded
    "split: log": |
      cut-film
    "part-1: phase": succeeded
    "part-1: log": |
      encode 1
    "part-2: phase": succeeded
    "part-2: log": |
      encode 2
    "part-3: phase": succeeded
    "part-3: log": |
      encode 3
    "join: phase": succeeded
    "join: log": |
      join
