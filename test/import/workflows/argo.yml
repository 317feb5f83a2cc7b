# Uses each key once, with a value that is not its default. mutations.test.ts changes every value.
apiVersion: argoproj.io/v1alpha1
kind: Workflow
metadata: { name: train }
spec:
  entrypoint: main
  parallelism: 3
  onExit: report
  arguments:
    parameters: [{ name: mode, value: full }]
  templates:
    - name: main
      dag:
        tasks:
          - { name: fetch, template: fetch }
          - name: train
            template: train
            depends: fetch.Succeeded
            when: '{{workflow.parameters.mode}} == full'
            withItems: [small, large]
            arguments:
              parameters: [{ name: model, value: '{{item}}' }]
              artifacts: [{ name: data, from: '{{tasks.fetch.outputs.artifacts.data}}' }]
          - { name: review, template: review, depends: train }
    - name: review
      steps:
        - - { name: pause, template: pause }
        - - { name: tell, template: report, continueOn: { failed: true } }
    - name: pause
      suspend: { duration: 20s }
    - name: fetch
      activeDeadlineSeconds: 600
      retryStrategy: { limit: 2, backoff: { duration: 10s, factor: 3 } }
      container:
        image: curlimages/curl:8
        command: [sh, -c]
        args: [./fetch.sh > /tmp/data]
        env: [{ name: TOKEN, valueFrom: { secretKeyRef: { name: store, key: token } } }]
      outputs:
        artifacts: [{ name: data, path: /tmp/data }]
    - name: train
      nodeSelector: { disk: ssd }
      inputs:
        parameters: [{ name: model }]
        artifacts: [{ name: data, path: /tmp/data }]
      container:
        image: python:3.13
        command: [python, train.py]
        args: ['{{inputs.parameters.model}}']
        env: [{ name: SEED, value: '7' }]
        resources: { requests: { cpu: 2, memory: 1Gi } }
    - name: report
      script:
        image: python:3.13
        command: [python]
        source: print("done")
