import { defineTasks } from 'skein/tasks';

const task = defineTasks(import.meta.filename);

export const words = task('words', {
  fn: (input?: { text: string }) => (input?.text ?? 'hello wide world').split(' '),
});

// On a cluster, the words are processed in parallel.
export const shout = task.each('shout', words, { fn: (word) => word.toUpperCase() });

export const greet = task('greet', {
  needs: { shout },
  fn: (_, { needs }) => {
    const greeting = needs.shout.join(' ');
    console.log(greeting);
    return { greeting, at: new Date() };
  },
});

// This is the task that `skein run tasks.ts` runs.
export default greet;
