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
