/** These files share a single node. The README's demo comes first, because it starts its own nodes. */
import './readme.e2e.ts';
import './init.e2e.ts';
