/** These files share a single node. */
import './import-argo.e2e.ts';
import './import-gitlab.e2e.ts';
import './imported-actions.e2e.ts';
import './imported-steps.e2e.ts';
