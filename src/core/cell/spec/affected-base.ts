/** The environment variables that name the commit with which Turborepo and Nx compare. */
export const AFFECTED_BASE_VARIABLES: readonly string[] = ['TURBO_SCM_BASE', 'NX_BASE'];
