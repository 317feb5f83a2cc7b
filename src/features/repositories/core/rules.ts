/** The reducer's rules for the log commands of followed repositories. */
import { reportRevisions } from './report.ts';
import { settleBuild } from './settle.ts';

export const repositoryRules = { revisions: reportRevisions, build: settleBuild };
