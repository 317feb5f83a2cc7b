/** Bounds on what a pipeline file may hold. Each is checked before memory is spent on what it bounds. */

/** A pipeline file. @limit pipeline */
export const PIPELINE_FILE_BYTES_MAX = 16 * 1024 * 1024;
/** Modules of one pipeline. @limit pipeline */
export const PIPELINE_MODULES_MAX = 100_000;
/** Entries in `needs`, over all modules together. @limit pipeline */
export const PIPELINE_NEEDS_MAX = 1_000_000;
/** Values that YAML aliases may add to a file. @limit pipeline */
export const ALIAS_NODES_MAX = 100_000;
/** Text that YAML aliases may add to a file. @limit pipeline This is twice the text that a run can hold. */
export const ALIAS_TEXT_LENGTH_MAX = 64 * 1024 * 1024;
/** Files of reusable pipelines that one pipeline uses, directly or through others. @limit pipeline */
export const PART_FILES_MAX = 2_000;
/** Steps to expand one pipeline: its matrices, reusable pipelines and the expressions that are evaluated at submission. @limit pipeline */
export const PIPELINE_STEPS_MAX = 100_000_000;
/** A value that an expression builds. For a module's variables, twice the size of its parameters and of its dependencies' outputs is added. @limit pipeline */
export const EXPRESSION_VALUE_LENGTH_MAX = 4 * 1024 * 1024;
/** Steps to evaluate one expression, or all variables of a module. For variables, one step per character of parameters and outputs is added. @limit pipeline */
export const EXPRESSION_STEPS_MAX = 1_500_000;
/** Steps to evaluate one `if` for all items of its module. @limit pipeline */
export const CONDITION_STEPS_MAX = 200_000_000;
/** Nesting of the JSON that `fromJSON` reads. @limit pipeline */
export const FROM_JSON_DEPTH_MAX = 256;
/** Nesting of maps and lists; the format itself needs 6. */
export const NESTING_MAX = 64;
/** The name of a pipeline or a module. @limit pipeline */
export const NAME_LENGTH_MAX = 128;
/** Characters of a parameter's or a variable's name. */
export const KEY_LENGTH_MAX = 128;
/** Parameters of one pipeline. @limit pipeline */
export const PARAMS_MAX = 256;
/** Paths and patterns given for one parameter. @limit pipeline */
export const PARAM_PATHS_MAX = 256;
/** Variables of one module or pipeline as compiled, those made from expressions included. */
export const ENV_MAX = 256;
/** Different expressions in one `run` command. @limit pipeline */
export const EXPRESSIONS_MAX = 64;
/** Services of one module. @limit pipeline */
export const SERVICES_MAX = 8;
/** Variables in one `env`. @limit pipeline */
export const ENV_WRITTEN_MAX = ENV_MAX - EXPRESSIONS_MAX;
/** The value of one parameter or variable. @limit pipeline Linux takes 128 KiB for a whole variable. */
export const VALUE_BYTES_MAX = 32 * 1024;
/** One `run` command. @limit pipeline */
export const COMMAND_BYTES_MAX = 64 * 1024;
/** One TypeScript file with all that it imports. @limit pipeline With its source map. */
export const BUNDLE_BYTES_MAX = 64 * 1024 * 1024;
/**
 * A bundle of so many bytes lies in the log, a larger one is a blob. A thousand lines of one's own fit, libraries do not: to send
 * so little along takes less time than to ask for it, and 256 of them are a fourth of the longest submission.
 */
export const BUNDLE_IN_LOG_BYTES_MAX = 32 * 1024;
/** TypeScript files of one run. @limit pipeline */
export const BUNDLES_MAX = 256;
/** Problems that are listed; a file with more of them says so. */
export const PROBLEMS_MAX = 100;
/** Names compared when a "did you mean" is looked for. */
export const SUGGEST_CANDIDATES_MAX = 2_000;
/** `timeout` of a module. @limit pipeline What a Node.js timer can hold, in whole days. */
export const TIMEOUT_MS_MAX = 24 * 86_400_000;
/** Wait between two attempts. @limit pipeline */
export const BACKOFF_MS_MAX = 86_400_000;
/** Attempts of one module. @limit pipeline */
export const ATTEMPTS_MAX = 100;
export const EXIT_CODE_MAX = 255;
/** Cpu slots that one module may ask for; a node counts in thousandths. */
export const CPU_MIN = 0.001;
export const CPU_MAX = 4096;
/** Entries in each list of `requires`. @limit pipeline */
export const REQUIRES_MAX = 64;
/** Paths and patterns in `source`. @limit pipeline */
export const SOURCE_PATTERNS_MAX = 256;
/** Files that come along with a pipeline (`source`). @limit pipeline Each module gets a copy of its own: large data are a parameter of type `files`. */
export const SOURCE_FILES_MAX = 50_000;
/** All of them together. @limit pipeline */
export const SOURCE_BYTES_MAX = 2 * 1024 ** 3;
/** Different folders of the sources that modules of one run take. @limit pipeline */
export const SOURCE_FOLDERS_MAX = 100;
