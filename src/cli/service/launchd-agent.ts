/** Writes the property list of a launchd agent. */
import {
  GENERATED_MARK,
  RESTART_DELAY_S,
  STOP_TIMEOUT_S,
  type ServiceDefinition,
} from './definition.ts';

export const LAUNCHD_LABEL = 'skein.node';

export function launchdAgent({ command, environment }: ServiceDefinition, logFile: string): string {
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    '<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">',
    `<!-- ${GENERATED_MARK}, which overwrites this file. -->`,
    '<plist version="1.0">',
    '<dict>',
    `  <key>Label</key>${string(LAUNCHD_LABEL)}`,
    '  <key>ProgramArguments</key>',
    '  <array>',
    ...command.map((word) => `    ${string(word)}`),
    '  </array>',
    '  <key>EnvironmentVariables</key>',
    '  <dict>',
    ...Object.entries(environment).map(([name, value]) => `    <key>${name}</key>${string(value)}`),
    '  </dict>',
    '  <key>RunAtLoad</key><true/>',
    '  <key>KeepAlive</key><dict><key>SuccessfulExit</key><false/></dict>',
    `  <key>ThrottleInterval</key><integer>${RESTART_DELAY_S}</integer>`,
    `  <key>ExitTimeOut</key><integer>${STOP_TIMEOUT_S}</integer>`,
    // With the default process type, launchd throttles the CPU and I/O of the modules.
    `  <key>ProcessType</key>${string('Interactive')}`,
    `  <key>StandardOutPath</key>${string(logFile)}`,
    `  <key>StandardErrorPath</key>${string(logFile)}`,
    '</dict>',
    '</plist>',
    '',
  ].join('\n');
}

function string(text: string): string {
  return `<string>${text.replaceAll(/[&<>\r]/g, (sign) => `&#${sign.codePointAt(0)};`)}</string>`;
}
