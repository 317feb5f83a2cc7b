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
docs/cluster/docker.md sort.yaml:
  phase: succeeded
  facts:
    "sort: phase": succeeded
    "sort: artifact sorted/sorted.txt": |
      Anna
      Ben
      Carla
