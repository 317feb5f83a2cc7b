/** The events that forges send, for a warning about a misspelt entry of `on.webhook.events`. */
import type { WebhookProvider } from '../../../../records/automation/webhook.ts';

const words = (text: string): readonly string[] => text.trim().split(/\s+/);

const github = words(`
  branch_protection_configuration branch_protection_rule check_run check_suite code_scanning_alert
  commit_comment create custom_property custom_property_values delete dependabot_alert deploy_key
  deployment deployment_protection_rule deployment_review deployment_status discussion
  discussion_comment fork github_app_authorization gollum installation installation_repositories
  installation_target issue_comment issue_dependencies issues label marketplace_purchase member
  membership merge_group meta milestone org_block organization package page_build
  personal_access_token_request ping project project_card project_column projects_v2
  projects_v2_item projects_v2_status_update public pull_request pull_request_review
  pull_request_review_comment pull_request_review_thread push registry_package release repository
  repository_advisory repository_dispatch repository_import repository_ruleset
  repository_vulnerability_alert secret_scanning_alert secret_scanning_alert_location
  secret_scanning_scan security_advisory security_and_analysis sponsorship star status sub_issues
  team team_add watch workflow_dispatch workflow_job workflow_run`);

const gitea = words(`
  action_run_failure action_run_recover action_run_success create delete fork issue_comment issues
  package pull_request pull_request_approved pull_request_comment pull_request_rejected push
  release repository status wiki workflow_job workflow_run`);

const gitlab = words(`
  access_token build deployment emoji feature_flag issue merge_request milestone note pipeline push
  release tag_push vulnerability wiki_page work_item`);

/** A `standard` sender names its events freely, so it has no list. */
export const knownEvents: Readonly<Record<WebhookProvider, readonly string[] | undefined>> = {
  github,
  gitea,
  forgejo: gitea,
  gitlab,
  standard: undefined,
};
