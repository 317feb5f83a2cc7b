/**
 * The story as typed tasks. Results travel as values, so it needs no hub and no JSON files between
 * the steps.
 *
 *     skein run examples/story/tasks.ts -p input='{"prompt": "robots"}' --out story
 */
import { defineTasks } from 'skein/tasks';
import { write } from './documents.ts';
import { composeSound, drawPicture, formatPage, translate } from './parallel.ts';
import { analyseStory, inventStory } from './story.ts';

const task = defineTasks(import.meta.filename);

const story = task('generate', {
  fn: (input?: { prompt?: string; sentences?: number }) =>
    inventStory(input?.prompt ?? 'A space adventure about robots', input?.sentences ?? 12),
});

const analysis = task('analyse', {
  needs: { story },
  fn: (_, { needs }) => analyseStory(needs.story),
});

const image = task('image', {
  needs: { story, analysis },
  outputs: { picture: 'picture.svg' },
  fn: (_, { needs }) => drawPicture(needs.story, needs.analysis),
});

const audio = task('audio', {
  needs: { analysis },
  outputs: { sound: 'sound.wav' },
  fn: (_, { needs }) => composeSound(needs.analysis),
});

const translation = task('translation', {
  needs: { story },
  fn: (input: { language?: 'es' | 'de' | 'fr' } | undefined, { needs }) =>
    translate(needs.story, input?.language ?? 'es'),
});

const format = task('format', {
  needs: { story, analysis },
  outputs: { page: 'story.html' },
  fn: (_, { needs }) => formatPage(needs.story, needs.analysis),
});

export default task('aggregate', {
  needs: { story, analysis, image, audio, translation, format },
  outputs: { document: 'story.json' },
  fn: async (_, { needs: { story, analysis, ...results } }) => {
    const { prompt, title, sentences } = story;
    await write('story.json', { prompt, title, story: sentences.join(' '), analysis, results });
    return title;
  },
});
