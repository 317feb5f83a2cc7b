# Encodes a video on many nodes at once. It is split at keyframes, the segments are encoded in parallel,
# and they are joined again with the original audio.
#
#   skein run examples/transcode -p scenario=720p-h264                     a generated test video
#   skein run examples/transcode -p src=film.mkv -p scenario=1080p-h264    your own video
#   skein runs download RUN --out film && ffplay film/join/film/film.mp4
#
# Every module needs ffmpeg and ffprobe. `skein module explain` shows which nodes lack ffmpeg.
name: transcode
params:
  src:
    {
      type: file,
      required: false,
      description: Video to encode. By default ffmpeg generates a test video,
    }
  scenario: { default: 720p-h264, enum: [1080p-h264, 720p-h264, 4K60-h264] }
  duration:
    {
      type: integer,
      default: 12,
      min: 1,
      max: 3600,
      description: Length of the test video in seconds,
    }
  part:
    {
      type: integer,
      default: 2,
      min: 1,
      max: 600,
      description: Approximate segment length in seconds,
    }
  bitrate:
    {
      default: '',
      description: 'Video bitrate, such as 5000k. The default depends on the scenario',
    }
modules:
  split:
    # A feature film can take longer than the default of 30 minutes.
    timeout: 2h
    requires: { tools: { ffmpeg: '>=4' } }
    inputs: { SRC: '${{ params.src }}' }
    env: { DURATION: '${{ params.duration }}', PART: '${{ params.part }}' }
    run: |
      set -e
      mkdir parts
      if [ -z "$SRC" ]; then
        SRC=made.mkv
        ffmpeg -v error -f lavfi -i testsrc2=size=640x360:rate=30 -f lavfi -i sine=frequency=440 -t "$DURATION" \
          -c:v libx264 -preset ultrafast -crf 18 -g 30 -pix_fmt yuv420p -threads 1 -c:a aac -b:a 96k "$SRC"
      fi
      ffmpeg -v error -i "$SRC" -map 0:v:0 -c copy -f segment -segment_time "$PART" -reset_timestamps 1 parts/%05d.mkv
      # A video without audio produces an empty file.
      ffmpeg -v error -i "$SRC" -map 0:a -c copy sound.mka 2>/dev/null || : > sound.mka
      echo "frames=$(ffprobe -v error -select_streams v:0 -count_packets -show_entries stream=nb_read_packets -of csv=p=0 "$SRC" | tr -dc 0-9)" >> "$SKEIN_OUTPUT"
    outputs: { parts: parts/*.mkv, sound: sound.mka }
  encode:
    needs: [split]
    foreach: '${{ needs.split.outputs.parts }}'
    requires: { tools: { ffmpeg: '>=4' } }
    env:
      {
        SCENARIO: '${{ params.scenario }}',
        BITRATE: '${{ params.bitrate }}',
        INPUT: '${{ item.path }}',
      }
    retry: 2
    timeout: 2h
    run: |
      set -e
      case "$SCENARIO" in
        720p-h264)  size=1280:720  rate=2500k ;;
        1080p-h264) size=1920:1080 rate=5000k ;;
        4K60-h264)  size=3840:2160 rate=20000k fps=,fps=60 ;;
      esac
      # The segments already run in parallel, and a single thread makes the result the same on every machine.
      ffmpeg -v error -i "$INPUT" -an -vf "scale=$size:force_original_aspect_ratio=decrease,pad=$size:-1:-1,setsar=1${fps:-}" \
        -c:v libx264 -preset veryfast -b:v "${BITRATE:-$rate}" -pix_fmt yuv420p -threads 1 -fflags +bitexact -flags:v +bitexact part.mp4
    outputs: { part: part.mp4 }
  join:
    needs: [split, encode]
    timeout: 2h
    requires: { tools: { ffmpeg: '>=4' } }
    inputs: { PARTS: '${{ needs.encode.outputs.part }}', SOUND: '${{ needs.split.outputs.sound }}' }
    run: |
      set -e
      # The symlink keeps this node's absolute paths out of the list.
      ln -s "$PARTS" parts
      for part in parts/*/part.mp4; do echo "file '$part'"; done > list
      if [ -s "$SOUND" ]; then set -- -i "$SOUND" -map 0:v -map 1:a; fi
      ffmpeg -v error -f concat -i list "$@" -c copy -movflags +faststart -fflags +bitexact film.mp4
      ffprobe -v error -select_streams v:0 -count_packets -show_entries stream=codec_name,width,height,avg_frame_rate,nb_read_packets:format=duration -of json film.mp4 > probe.json
      cat probe.json
    outputs: { film: film.mp4, probe: probe.json }
