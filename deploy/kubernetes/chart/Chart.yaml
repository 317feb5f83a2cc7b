apiVersion: v2
name: skein
description: A Skein cluster of three voters with volumes, and a pool of workers without
# This is the version of the chart. The value `image` chooses the version of Skein.
version: 0.1.0
