import { connect, runLocally } from 'skein/tasks';
import { greet } from './tasks.ts';

const input = { text: 'hello from TypeScript' };
const result = process.argv.includes('--cluster')
  ? await connect().run(greet, input)
  : await runLocally(greet, input);
console.log(result);
