/** These files share a browser and a single node. */
import './simulator-file.e2e.ts';
import './simulator.e2e.ts';
