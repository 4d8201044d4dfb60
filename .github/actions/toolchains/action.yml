name: Toolchains
description: >-
  Installs the latest Go, Rust, Java, Maven and Node.js from their makers, since conda-forge may lag
  behind. tests/install-toolchains then adds GCC.
runs:
  using: composite
  steps:
    - uses: actions/setup-go@v7
      with: {go-version: "1.27", cache: false}
    - uses: dtolnay/rust-toolchain@master
      with: {toolchain: "1.100", components: "clippy, rustfmt"}
    - uses: actions/setup-java@v6
      with: {distribution: temurin, java-version: "25"}
    - uses: actions/setup-node@v7
      with: {node-version: "26"}
    - shell: bash
      env:
        VERSION: 3.10.3
      run: |
        releases=https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven
        curl -fsSL "$releases/$VERSION/apache-maven-$VERSION-bin.tar.gz" | tar -xz -C /opt
        echo "/opt/apache-maven-$VERSION/bin" >> "$GITHUB_PATH"
