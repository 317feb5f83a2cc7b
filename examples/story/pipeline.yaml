# Generates a story, analyses it, processes it in four parallel modules, and merges the results into one document.
#
#   generate → analyse → hub → image, audio, translation, format → aggregate
#
#   skein run examples/story -p prompt='A space adventure about robots'
#   skein runs download RUN --out story && cat story/aggregate/document/story.json
name: story
params:
  prompt: { default: A space adventure about robots, description: What the story is about }
  sentences: { type: integer, default: 12, min: 3, max: 200 }
  language: { default: es, enum: [es, de, fr] }
  pace:
    {
      type: integer,
      default: 0,
      min: 0,
      max: 60000,
      description: 'Minimum duration of each parallel module in ms, so that you can watch them',
    }
modules:
  generate:
    uses: ./story.ts#generate
    outputs: { story: story.json }
  analyse:
    needs: [generate]
    uses: ./story.ts#analyse
    inputs: { STORY: '${{ needs.generate.outputs.story }}' }
    outputs: { analysis: analysis.json }
  hub:
    needs: [generate, analyse]
    uses: ./story.ts#hub
    inputs:
      {
        STORY: '${{ needs.generate.outputs.story }}',
        ANALYSIS: '${{ needs.analyse.outputs.analysis }}',
      }
    outputs: { task: task.json }
  image:
    needs: [hub]
    uses: ./parallel.ts#image
    inputs: { TASK: '${{ needs.hub.outputs.task }}' }
    outputs: { part: image.json, picture: picture.svg }
  audio:
    needs: [hub]
    uses: ./parallel.ts#audio
    inputs: { TASK: '${{ needs.hub.outputs.task }}' }
    outputs: { part: audio.json, sound: sound.wav }
  translation:
    needs: [hub]
    uses: ./parallel.ts#translation
    inputs: { TASK: '${{ needs.hub.outputs.task }}' }
    outputs: { part: translation.json }
  format:
    needs: [hub]
    uses: ./parallel.ts#format
    inputs: { TASK: '${{ needs.hub.outputs.task }}' }
    outputs: { part: format.json, page: story.html }
  aggregate:
    needs: [generate, analyse, image, audio, translation, format]
    uses: ./story.ts#aggregate
    inputs:
      STORY: '${{ needs.generate.outputs.story }}'
      ANALYSIS: '${{ needs.analyse.outputs.analysis }}'
      IMAGE: '${{ needs.image.outputs.part }}'
      AUDIO: '${{ needs.audio.outputs.part }}'
      TRANSLATION: '${{ needs.translation.outputs.part }}'
      FORMAT: '${{ needs.format.outputs.part }}'
    outputs: { document: story.json }
