/** Moves all clocks of a process ahead by the number in a file, as if it had been up that long. */
export const clockScript = (file: string): string => `
const [fs, os] = [require('node:fs'), require('node:os')];
const [wall, monotonic, uptime] = [Date.now, performance.now.bind(performance), os.uptime];
const read = () => Number(fs.readFileSync(${JSON.stringify(file)}, 'utf8'));
let aheadMs = read();
setInterval(() => (aheadMs = read()), 50).unref();
Date.now = () => wall() + aheadMs;
performance.now = () => monotonic() + aheadMs;
os.uptime = () => uptime() + aheadMs / 1000;
require('node:module').syncBuiltinESMExports();
`;
