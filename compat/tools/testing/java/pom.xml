<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>zabra.compat</groupId>
  <artifactId>testing</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <properties>
    <group>org.apache.curator</group>
    <curator>5.9.0</curator>
  </properties>
  <dependencies>
    <dependency><groupId>${group}</groupId><artifactId>curator-recipes</artifactId><version>${curator}</version></dependency>
    <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-console-standalone</artifactId><version>1.13.4</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-nop</artifactId><version>2.0.13</version></dependency>
  </dependencies>
</project>
