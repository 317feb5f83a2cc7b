/** The progress of a client that uploads the files of a run while the run is in progress. */
import { NAME_LENGTH_MAX } from './limits.ts';
import { flag, list, struct, text, values, whole, type Infer, trailing } from './shape.ts';

/** The number of file lists that one run can upload while it runs. */
export const UPLOAD_LISTS_MAX = 16;
/** The number of files of one list that the client can give up on without giving up on the rest. */
export const UPLOAD_FAILURES_MAX = 256;
/** The number of unusually large files of one list that are uploaded before their turn. */
export const UPLOAD_OUTLIERS_MAX = 64;
/** The length of the reason why a client has stopped uploading, in characters. */
export const UPLOAD_PROBLEM_LENGTH_MAX = 500;

const count = whole(0, Number.MAX_SAFE_INTEGER);

const uploadedList = struct({
  cid: text(NAME_LENGTH_MAX),
  /** The number of files in the list. */
  count,
  /** Each file before this position is synced on some node, unless it is in `failed`. */
  arrived: count,
  /** The positions of the files that will not arrive. */
  failed: values(whole(0, 2 ** 31), UPLOAD_FAILURES_MAX),
  /** The positions of the outliers beyond `arrived` that are synced too. */
  early: trailing(values(whole(0, 2 ** 31), UPLOAD_OUTLIERS_MAX)),
});

/** The items of one `foreach` module whose files the client sends while its run streams. */
const uploadWindow = struct({
  /** The position of the module in the run. */
  module: count,
  /** The nodes keep the files of the items before this position, until those are delivered. */
  end: count,
  /** The items before this position have their files, unless they are in `failed`. */
  arrived: count,
  failed: values(whole(0, 2 ** 31), UPLOAD_FAILURES_MAX),
});

export const uploadFields = {
  /** The client numbers its reports from 0, so that a late one cannot replace a newer one. */
  sequence: count,
  /** The node that checked the files. */
  node: text(NAME_LENGTH_MAX),
  lists: list(uploadedList, UPLOAD_LISTS_MAX),
  /** Why the client has stopped, or '' while it continues. */
  problem: text(UPLOAD_PROBLEM_LENGTH_MAX),
  /** Set if the run streams. The files of `lists` then come and go, and these say which are there. */
  windows: trailing(list(uploadWindow, UPLOAD_LISTS_MAX)),
  /** Set while the client cannot save some results before further items have ended. */
  awaitsItems: trailing(flag),
};

export const uploadValue = struct(uploadFields);

export type UploadedList = Infer<typeof uploadedList>;
export type UploadWindow = Infer<typeof uploadWindow>;
export type Upload = Infer<typeof uploadValue>;
