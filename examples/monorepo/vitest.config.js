export default {
  test: {
    coverage: {
      enabled: true,
      include: ['packages/*/src/**'],
      reporter: ['html', 'json-summary'],
      reportOnFailure: true,
    },
  },
};
