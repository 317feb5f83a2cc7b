/** The records of elastic capacity that the ports use. */
export type { BacklogFacts, Hours, WakeAddress } from '../../../records/automation/elastic.ts';
