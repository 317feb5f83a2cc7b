/**
 * Limits on the contents of a pipeline. Each limit is checked before the corresponding data is
 * allocated.
 */

/** Size of a pipeline file. @limit pipeline */
export const PIPELINE_FILE_BYTES_MAX = 16 * 1024 * 1024;
/** Modules in one pipeline. @limit pipeline */
export const PIPELINE_MODULES_MAX = 100_000;
/** Dependencies in one pipeline, summed over all modules. @limit pipeline */
export const PIPELINE_NEEDS_MAX = 1_000_000;
/** Values that YAML aliases may add to a file. @limit pipeline */
export const ALIAS_NODES_MAX = 100_000;
/** Text that YAML aliases may add to a file. This is twice the text that a run can hold. */
export const ALIAS_TEXT_LENGTH_MAX = 64 * 1024 * 1024;
/** Files of reusable pipelines that one pipeline uses, directly or through others. @limit pipeline */
export const REUSABLE_FILES_MAX = 2_000;
/** Steps to expand one pipeline: its matrices, reusable pipelines and the expressions that are evaluated at submission. */
export const PIPELINE_STEPS_MAX = 100_000_000;
/** A value that an expression builds. For a module's variables, twice the size of its parameters and of its dependencies' outputs is added. @limit pipeline */
export const EXPRESSION_VALUE_LENGTH_MAX = 4 * 1024 * 1024;
/** Steps to evaluate one expression, or all variables of a module. For variables, one step per character of parameters and outputs is added. */
export const EXPRESSION_STEPS_MAX = 1_500_000;
/** Steps to evaluate one `if` for all items of its module. */
export const CONDITION_STEPS_MAX = 200_000_000;
/** Nesting of the JSON that `fromJSON` reads. */
export const FROM_JSON_DEPTH_MAX = 256;
/** The maximum nesting depth of maps and lists. The format itself needs 6 levels. */
export const NESTING_MAX = 64;
/** Length of a pipeline or module name. @limit pipeline */
export const NAME_LENGTH_MAX = 128;
/** The maximum length of the name of a parameter or environment variable. */
export const KEY_LENGTH_MAX = 128;
/** Parameters in one pipeline. @limit pipeline */
export const PARAMS_MAX = 256;
/** Paths and patterns in the value of one file parameter. @limit pipeline */
export const PARAM_PATHS_MAX = 256;
/**
 * The maximum number of environment variables of a compiled module or pipeline, including those
 * generated for expressions.
 */
export const ENV_MAX = 256;
/** Distinct expressions in one `run` command. @limit pipeline */
export const EXPRESSIONS_MAX = 64;
/** Entries in one `output-values`. @limit pipeline */
export const OUTPUT_VALUES_MAX = 256;
/** Environment variables in one `env`. @limit pipeline */
export const ENV_WRITTEN_MAX = ENV_MAX - EXPRESSIONS_MAX;
/**
 * Size of the value of one parameter or environment variable. @limit pipeline Linux allows 128 KiB
 * for a whole variable.
 */
export const VALUE_BYTES_MAX = 32 * 1024;
/** Size of one `run` command. @limit pipeline */
export const COMMAND_BYTES_MAX = 64 * 1024;
/**
 * Size of one TypeScript or Python file, bundled with its imports. @limit pipeline This includes the source
 * map.
 */
export const BUNDLE_BYTES_MAX = 64 * 1024 * 1024;
/**
 * A bundle up to this size is embedded in the replicated log, and a larger one is stored as a blob.
 * The size fits about a thousand lines of code, but no libraries. Embedding a small bundle is
 * faster than fetching it, and 256 of them use only a quarter of the maximum submission size.
 */
export const BUNDLE_IN_LOG_BYTES_MAX = 32 * 1024;
/** Size of the npm packages that are sent as files for one TypeScript file. @limit pipeline */
export const NPM_BYTES_MAX = 1024 * 1024 * 1024;
/** Files in the npm packages that are sent for one TypeScript file. @limit pipeline */
export const NPM_FILES_MAX = 100_000;
/** Files in the bundle of one Python file: itself and the neighbours that it imports. @limit pipeline */
export const PYTHON_FILES_MAX = 2_000;
/** TypeScript and Python files that the modules of one run name in `uses`. @limit pipeline */
export const BUNDLES_MAX = 256;
/** The maximum number of problems that are listed. Any others are only counted. */
export const PROBLEMS_MAX = 100;
/** The maximum number of names that are compared to find a "did you mean" suggestion. */
export const SUGGEST_CANDIDATES_MAX = 2_000;
/**
 * A module's `timeout`. @limit pipeline This is the longest delay of a Node.js timer, in whole
 * days.
 */
export const TIMEOUT_MS_MAX = 24 * 86_400_000;
/** Delay between two attempts. @limit pipeline */
export const BACKOFF_MS_MAX = 86_400_000;
/** Attempts per module. @limit pipeline */
export const ATTEMPTS_MAX = 100;
export const EXIT_CODE_MAX = 255;
/** The range of CPU slots that a module may reserve. Nodes count in thousandths of a slot. */
export const CPU_MIN = 0.001;
export const CPU_MAX = 4096;
/** Entries in each list of `requires`. @limit pipeline */
export const REQUIRES_MAX = 64;
/** Paths and patterns in `source`. @limit pipeline */
export const SOURCE_PATTERNS_MAX = 256;
/**
 * Number of source files (`source`). @limit pipeline Each module gets its own copy, so pass large
 * data as a parameter of type `files`.
 */
export const SOURCE_FILES_MAX = 50_000;
/** Total size of the source files. @limit pipeline */
export const SOURCE_BYTES_MAX = 2 * 1024 ** 3;
/** Distinct values of `source` among the modules of one run. @limit pipeline */
export const SOURCE_DIRECTORIES_MAX = 100;
/** The length of the pattern of `matches`, in characters. */
export const MATCH_PATTERN_LENGTH_MAX = 2000;
/** Columns in `group-by`. @limit pipeline */
export const GROUP_COLUMNS_MAX = 32;
/** Files that the rows of one group name. @limit pipeline Each takes an environment variable. */
export const GROUP_FILES_MAX = 1_000;
/** The input of `trigger`, as text. @limit jobs */
export const JOB_INPUT_BYTES_MAX = 1024 * 1024;
