/** Limits on uploads that continue while their run is in progress. */

/**
 * Time without a report from a client that is uploading a run's files, after which the modules
 * whose files are missing fail. @limit files
 */
export const UPLOAD_SILENCE_MS = 60_000;
/** The time between two reports of a client whose upload has nothing new to report. */
export const UPLOAD_HEARTBEAT_MS = 10_000;
