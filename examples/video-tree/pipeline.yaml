# Converts every video in a directory tree to H.264, and keeps the subdirectories.
#
#   skein run examples/video-tree -p videos=clips --out converted
#
# `clips/2024/beach.mov` becomes `converted/2024/beach.mp4`. A later run encodes only new and changed videos.
name: video-tree
params:
  videos: { type: files, description: Directory of videos }
  height: { type: integer, default: 720, min: 16, description: Maximum height in pixels }
modules:
  encode:
    foreach: ${{ params.videos }}
    if: contains(fromJSON('[".avi", ".mkv", ".mov", ".mp4"]'), item.ext)
    requires: { tools: [ffmpeg] }
    # One damaged video does not cancel the others.
    fail-fast: false
    # A feature film can take hours, and the default is 30 minutes.
    timeout: 12h
    cache: strict
    run: |
      mkdir -p "out/${{ item.dir }}"
      ffmpeg -v error -i "${{ item.path }}" -vf "scale=-2:'2*trunc(min(${{ params.height }},ih)/2)'" \
        -c:v libx264 -pix_fmt yuv420p -c:a aac "out/${{ item.dir }}/${{ item.stem }}.mp4"
    outputs:
      video: out/${{ item.dir }}/${{ item.stem }}.mp4
