/** Does one thing with `skein/tasks`, on the nodes in SKEIN_API, and prints the result. */
import { connect } from 'skein/tasks';

const [action, subject = ''] = process.argv.slice(2);
const skein = connect();
if (action === 'submit') process.stdout.write(`${(await skein.submitFile(subject)).id}\n`);
else {
  const run = skein.attach(subject);
  await run.progress();
  process.stderr.write('waiting\n');
  await run.result();
}
