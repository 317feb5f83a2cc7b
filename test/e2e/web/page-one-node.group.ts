/** These files share a browser and a single node. */
import './page-forms.e2e.ts';
import './page-graph.e2e.ts';
import './page-links.e2e.ts';
import './page-pipeline.e2e.ts';
import './page-results.e2e.ts';
import './page-summary.e2e.ts';
