/**
 * The pipelines that `skein init` writes and the web UI offers. They are strings, so that every
 * bundle contains them.
 */

const hello = `# Two modules that pass a file. Each may run on a different node.
#
#   skein run pipeline.yaml -p who=Ada --out results
name: hello
params:
  who: { default: world }
modules:
  greet:
    env: { WHO: "\${{ params.who }}" }
    run: echo "Hello, $WHO, from $SKEIN_NODE" | tee greeting.txt
    outputs: { greeting: greeting.txt }
  shout:
    needs: greet
    inputs: { GREETING: "\${{ needs.greet.outputs.greeting }}" }
    run: tr a-z A-Z < "$GREETING" | tee loud.txt
    outputs: { loud: loud.txt }
`;

const transcode = `# Splits a video at keyframes, encodes the segments in parallel, and joins them with the audio.
# Only nodes that have ffmpeg run these modules.
#
#   skein run pipeline.yaml --out results                    a generated test video
#   skein run pipeline.yaml -p src=film.mkv --out results    your own video
name: transcode
params:
  src: { type: file, required: false, description: The video to encode }
  height: { type: integer, default: 360, description: The height of the result in pixels }
  crf: { type: integer, default: 23, min: 0, max: 51, description: Lower is better and larger }
  segment: { type: integer, default: 2, min: 1, description: Seconds per segment; use 60 for a film }
modules:
  split:
    requires: { tools: [ffmpeg] }
    inputs: { SRC: "\${{ params.src }}" }
    run: |
      if [ -z "$SRC" ]; then
        SRC=test.mkv
        ffmpeg -v error -f lavfi -i testsrc2=size=640x360:rate=25 -f lavfi -i sine -t 6 -c:v libx264 -preset ultrafast -g 25 -c:a aac "$SRC"
      fi
      mkdir parts
      ffmpeg -v error -i "$SRC" -map 0:v:0 -c copy -f segment -segment_time \${{ params.segment }} -reset_timestamps 1 parts/%05d.mkv
      # The audio is kept whole. A video without audio leaves an empty file.
      touch audio.mka
      if [ -n "$(ffprobe -v error -select_streams a -show_entries stream=index -of csv "$SRC")" ]; then
        ffmpeg -v error -y -i "$SRC" -map 0:a -c copy audio.mka
      fi
    outputs: { parts: parts/*.mkv, audio: audio.mka }
  encode:
    needs: split
    foreach: \${{ needs.split.outputs.parts }}
    requires: { tools: [ffmpeg] }
    retry: 2
    run: ffmpeg -v error -i "\${{ item.path }}" -vf scale=-2:\${{ params.height }} -c:v libx264 -preset veryfast -crf \${{ params.crf }} -pix_fmt yuv420p -threads 1 part.mp4
    outputs: { part: part.mp4 }
  join:
    needs: [split, encode]
    requires: { tools: [ffmpeg] }
    inputs:
      PARTS: \${{ needs.encode.outputs.part }}
      AUDIO: \${{ needs.split.outputs.audio }}
    run: |
      ln -s "$PARTS" parts
      for part in parts/*/part.mp4; do echo "file '$part'"; done > list
      if [ -s "$AUDIO" ]; then set -- -i "$AUDIO" -map 0:v -map 1:a -c:a aac; fi
      ffmpeg -v error -f concat -i list "$@" -c:v copy -movflags +faststart video.mp4
    outputs: { video: video.mp4 }
`;

const sweep = `# Runs an experiment for every combination of two parameters, and ranks the results.
# The experiment minimises (x - 3)^2 by gradient descent. Replace it with your own program, and add
# "source: ." to send the files of this directory to the nodes.
#
#   skein run pipeline.yaml -p steps=50 --out results
name: sweep
params:
  steps: { type: integer, default: 20, min: 1 }
modules:
  trial:
    strategy:
      matrix:
        rate: [0.01, 0.1, 0.3]
        momentum: [0, 0.5]
      fail-fast: false
    # After you add a value above, only the new combinations run. With source files, add
    # "source: [train.py]" here too, so that editing your other files repeats nothing.
    cache: strict
    env:
      RATE: \${{ matrix.rate }}
      MOMENTUM: \${{ matrix.momentum }}
      STEPS: \${{ params.steps }}
      LC_ALL: C
    run: |
      awk -v rate="$RATE" -v momentum="$MOMENTUM" -v steps="$STEPS" 'BEGIN {
        for (i = 0; i < steps; i++) { v = momentum * v - rate * 2 * (x - 3); x += v }
        printf "%s,%s,%.12f\\n", rate, momentum, (x - 3) ^ 2
      }' > result.csv
      echo "loss=$(cut -d, -f3 result.csv)" | tee -a "$SKEIN_OUTPUT"
    outputs: { result: result.csv }
  rank:
    needs: trial
    inputs: { RESULTS: "\${{ needs.trial.outputs.result }}" }
    run: |
      echo rate,momentum,loss > ranking.csv
      LC_ALL=C sort -t, -k3,3n "$RESULTS"/*/result.csv >> ranking.csv
      cat ranking.csv
    outputs: { ranking: ranking.csv }
`;

const ci = `# Lints and tests the project in this directory in parallel, then packages it.
# Replace the commands with those of your project.
#
#   skein run pipeline.yaml --logs --out results
name: ci
# Each module gets its own copy of this directory, without the files that .gitignore excludes.
source: [., "!results"]
# A new run cancels the previous one of the same repository and branch, tag or pull request.
concurrency: { group: "\${{ run.name }}-\${{ git.ref-key }}", cancel-in-progress: true }
modules:
  lint:
    timeout: 10m
    run: |
      find . -name '*.sh' -print0 | xargs -0 -n 1 bash -n
      echo "No shell script has a syntax error."
  test:
    timeout: 30m
    # To choose nodes that have your tools, add for example: requires: { tools: [npm] }
    run: |
      if [ -f package.json ]; then npm install; npm test
      elif [ -f Cargo.toml ]; then cargo test
      elif [ -f go.mod ]; then go test ./...
      elif [ -f pyproject.toml ]; then python3 -m pytest
      elif [ -f Makefile ]; then make test
      else echo "No tests were found. Put your test command into pipeline.yaml."
      fi
  package:
    needs: [lint, test]
    run: |
      staging=$(mktemp -d)
      tar -czf "$staging/project.tar.gz" .
      mv "$staging" results
    outputs: { archive: results/project.tar.gz }
`;

export const templates = {
  hello: { summary: 'One module writes a file, and another reads it', text: hello },
  transcode: {
    summary: 'A video is encoded in parallel segments, on nodes that have ffmpeg',
    text: transcode,
  },
  sweep: {
    summary: 'An experiment runs for each combination of parameters, and the results are ranked',
    text: sweep,
  },
  ci: { summary: 'The project in the directory is linted, tested and packaged', text: ci },
} as const;

export type TemplateName = keyof typeof templates;
